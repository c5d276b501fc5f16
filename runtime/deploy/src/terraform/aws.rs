//! Managed node groups of Amazon's Elastic Kubernetes Service.

use super::{Pool, expression, required};
use serde_json::{Map, Value, json};

/// The maximum length of the name of a node group.
const NAME_MAX: usize = 63;
const STORAGE_ROLE: &str = "The ARN of the IAM role for the EBS CSI driver. If set, the driver and a default storage class are \
                            installed; a new cluster has neither";

pub(super) fn file(pools: &[Pool]) -> Map<String, Value> {
    let (mut variables, mut resources) = (Map::new(), Map::new());
    let (mut clusters, mut subnets, mut addons) = (Map::new(), Map::new(), Map::new());
    let role = "The ARN of the IAM role for the nodes";
    variables.insert("node_role".into(), json!({ "type": "string", "description": role }));
    for pool in pools {
        let Pool { machine, region, zone, suffix, nodes, .. } = pool;
        let cluster = format!("cluster{suffix}");
        variables
            .insert(cluster.clone(), json!({ "type": "string", "description": "The cluster to add the nodes to" }));
        let name = expression(&format!("var.{cluster}"));
        let mut found = json!({ "name": name });
        let all = expression(&format!("data.aws_eks_cluster.{cluster}.vpc_config[0].subnet_ids"));
        let mut group = json!({
            "cluster_name": name,
            "node_group_name": pool.name(NAME_MAX),
            "node_role_arn": "${var.node_role}",
            "subnet_ids": all,
            "instance_types": [machine],
            "scaling_config": { "desired_size": nodes, "min_size": nodes, "max_size": nodes },
        });
        if is_arm(machine) {
            // The default image is for x86.
            group["ami_type"] = json!("AL2023_ARM_64_STANDARD");
        }
        let storage_role = format!("storage_role{suffix}");
        variables.insert(storage_role.clone(), json!({ "type": "string", "default": "", "description": STORAGE_ROLE }));
        let addon = addons.entry(format!("storage{suffix}")).or_insert_with(|| storage(&name, &storage_role, pool));
        if let Some(region) = region {
            (found["region"], group["region"], addon["region"]) = (json!(region), json!(region), json!(region));
        }
        if let Some(zone) = zone {
            // A zone is selected through its subnets.
            let mut there = json!({ "filter": [
                { "name": "subnet-id", "values": all }, { "name": "availability-zone", "values": [zone] },
            ] });
            there["region"] = json!(region);
            subnets.insert(pool.key(), there);
            group["subnet_ids"] = expression(&format!("data.aws_subnets.{}.ids", pool.key()));
        }
        clusters.insert(cluster, found);
        resources.insert(pool.key(), group);
    }
    let mut data = json!({ "aws_eks_cluster": clusters });
    if !subnets.is_empty() {
        data["aws_subnets"] = json!(subnets);
    }
    Map::from_iter([
        // Earlier versions have no `region` argument on resources.
        required("aws", ">= 6.0"),
        ("variable".into(), Value::Object(variables)),
        ("data".into(), data),
        ("resource".into(), json!({ "aws_eks_node_group": resources, "aws_eks_addon": addons })),
    ])
}

/// Returns the add-on that provides volumes and a default storage class. It exists only if the variable `role` is set.
fn storage(cluster: &Value, role: &str, pool: &Pool) -> Value {
    json!({
        "count": expression(&format!("var.{role} == \"\" ? 0 : 1")),
        "cluster_name": cluster,
        "addon_name": "aws-ebs-csi-driver",
        "service_account_role_arn": expression(&format!("var.{role}")),
        "configuration_values": json!({ "defaultStorageClass": { "enabled": true } }).to_string(),
        // It becomes active only when its pods have a node.
        "depends_on": [format!("aws_eks_node_group.{}", pool.key())],
    })
}

/// Returns whether an instance type has a Graviton processor: `a1`, or a `g` right after the generation, as in `m7gd.large`.
fn is_arm(machine: &str) -> bool {
    let domain = machine.split('.').next().unwrap_or_default();
    let options = domain.trim_start_matches(char::is_alphabetic).trim_start_matches(char::is_numeric);
    domain == "a1" || options.starts_with('g')
}
