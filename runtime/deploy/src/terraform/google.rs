//! Node pools of Google Kubernetes Engine.

use super::{Pool, expression, required};
use serde_json::{Map, Value, json};

/// The maximum length of the name of a node pool.
const NAME_MAX: usize = 40;

pub(super) fn file(pools: &[Pool]) -> Map<String, Value> {
    let (mut variables, mut clusters, mut resources) = (Map::new(), Map::new(), Map::new());
    for pool in pools {
        let Pool { machine, region, zone, suffix, nodes, .. } = pool;
        let (cluster, location) = (format!("cluster{suffix}"), format!("location{suffix}"));
        let mut place = json!({ "type": "string", "description": "The region of the cluster, or its zone" });
        if let Some(region) = region {
            place["default"] = json!(region);
        }
        variables
            .insert(cluster.clone(), json!({ "type": "string", "description": "The cluster to add the nodes to" }));
        variables.insert(location.clone(), place);
        let (name, place) = (expression(&format!("var.{cluster}")), expression(&format!("var.{location}")));
        clusters.insert(cluster.clone(), json!({ "name": name, "location": place }));
        // `node_count` applies to each zone, and `node_locations` omits the zone in which a zonal cluster is located.
        let own = format!("regexall(\"^.+-[a-z]$\", var.{location})");
        let all = format!("length(setunion(data.google_container_cluster.{cluster}.node_locations, {own}))");
        let count = if zone.is_some() { json!(nodes) } else { expression(&format!("ceil({nodes} / max(1, {all}))")) };
        let mut made = json!({
            "name": pool.name(NAME_MAX),
            "cluster": name,
            "location": place,
            "node_count": count,
            "node_config": { "machine_type": machine },
        });
        if let Some(zone) = zone {
            made["node_locations"] = json!([zone]);
        }
        resources.insert(pool.key(), made);
    }
    Map::from_iter([
        required("google", ">= 4.0"),
        ("variable".into(), Value::Object(variables)),
        ("data".into(), json!({ "google_container_cluster": clusters })),
        ("resource".into(), json!({ "google_container_node_pool": resources })),
    ])
}
