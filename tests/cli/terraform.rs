//! `--emit terraform`: nodes for what `deploy` runs. Terraform accepts the files; it needs the plug-ins of both clouds, but no
//! account and no network:
//!
//!     micromamba create -y -p DIR -c conda-forge terraform terraform-provider-aws terraform-provider-google
//!     TERRAFORM=DIR cargo test --workspace --test cli terraform -- --ignored

use crate::support::runs::cached;
use crate::support::{Run, empty_folder, read, run, scratch, suki_opt};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Voting with attributes at its leader.
fn voting(name: &str, attributes: &str) -> PathBuf {
    let text = read("examples/voting.ir").replacen("process leader", &format!("{attributes} process leader"), 1);
    scratch(&format!("{name}.ir"), text)
}

fn emit(file: &Path, target: &str) -> Run {
    suki_opt(&[file.to_str().expect("it is UTF-8"), "--fixed-addresses", "--target", target, "--emit", "terraform"])
}

#[track_caller]
fn pools(file: &Path, target: &str, kind: &str) -> Vec<Value> {
    let file = emit(file, target).succeeds().json();
    file["resource"][kind].as_object().expect("it has pools").values().cloned().collect()
}

#[test]
fn a_resource_name_begins_with_no_digit() {
    let file = emit(&voting("2pc", ""), "gcp-n2-standard-4").succeeds().json();
    assert!(file["resource"]["google_container_node_pool"]["_2pc_n2_standard_4"].is_object(), "{file}");
}

#[test]
fn the_implied_planning_flags_are_named() {
    let run = emit(&voting("nodes-implied", ""), "gcp-n2-standard-4").succeeds();
    assert!(run.stderr.contains("planning with --durable and --tls"), "{run:?}");
}

#[test]
fn there_is_a_node_for_each_machine() {
    let nodes = |file: &str, target: &str, machines: &str| {
        let made = suki_opt(&[file, "--target", target, "--max-machines", machines, "--emit", "terraform"]);
        serde_json::from_str::<Value>(&made.stdout).expect("it is JSON")["resource"].take()
    };
    let google = nodes("examples/kvs.ir", "gcp-n2-standard-4", "8");
    let pool = &google["google_container_node_pool"]["kvs_n2_standard_4"];
    assert_eq!(pool["node_config"]["machine_type"], "n2-standard-4");
    assert!(pool["node_count"].as_str().is_some_and(|count| count.starts_with("${ceil(8 / ")), "{google}");
    let served = suki_opt(&[
        "examples/kvs.ir",
        "--target",
        "gcp-n2-standard-4",
        "--max-machines",
        "2",
        "--gateway",
        "--emit",
        "terraform",
    ]);
    assert!(served.stdout.contains("${ceil(2 / "), "a server and its gateway: {served:?}");
    let wishes = voting("nodes-aws", "#[machine(\"m6i.2xlarge\")] #[region(\"eu-central-1\")]");
    let aws = nodes(wishes.to_str().expect("it is UTF-8"), "aws-three-regions", "4");
    let mut aws: Vec<&Value> = aws["aws_eks_node_group"].as_object().expect("it has pools").values().collect();
    aws.sort_by_key(|pool| pool["scaling_config"]["desired_size"].as_u64());
    let pool = |at: usize| [&aws[at]["instance_types"][0], &aws[at]["region"], &aws[at]["scaling_config"]["min_size"]];
    assert_eq!(pool(0), [&Value::from("m6i.2xlarge"), &"eu-central-1".into(), &1.into()]);
    // The optimizer puts the others beside it.
    assert_eq!(pool(1), [&Value::from("m6i.xlarge"), &"eu-central-1".into(), &3.into()]);
}

#[test]
fn eks_gets_an_arm_image_for_graviton_and_a_storage_driver() {
    for (machine, is_arm) in [("m7g.xlarge", true), ("im4gn.large", true), ("g5.xlarge", false)] {
        let groups =
            pools(&voting("graviton", &format!("#[machine({machine:?})]")), "aws-three-regions", "aws_eks_node_group");
        let group = groups.iter().find(|group| group["instance_types"][0] == machine).expect("it has a group");
        assert_eq!(group["ami_type"].as_str(), is_arm.then_some("AL2023_ARM_64_STANDARD"), "{machine}");
    }
    let addons = pools(&voting("storage", ""), "aws-three-regions", "aws_eks_addon");
    assert_eq!(addons[0]["addon_name"], "aws-ebs-csi-driver");
}

#[test]
#[ignore = "slow: needs Terraform"]
fn terraform_accepts_the_node_count_for_zonal_and_regional_clusters() {
    let root = PathBuf::from(std::env::var_os("TERRAFORM").expect("TERRAFORM names the folder that it is in"));
    let made =
        suki_opt(&["examples/kvs.ir", "--target", "gcp-n2-standard-4", "--max-machines", "8", "--emit", "terraform"]);
    let file: Value = serde_json::from_str(&made.stdout).expect("it is JSON");
    let count =
        file["resource"]["google_container_node_pool"]["kvs_n2_standard_4"]["node_count"].as_str().expect("a template");
    // The location of the cluster, its `node_locations`, and the nodes in each zone.
    for (location, zones, expected) in
        [("us-east1-b", "[]", "8"), ("us-east1-b", "[\"c\"]", "4"), ("us-east1", "[\"b\", \"c\"]", "4")]
    {
        let expression = count[2..count.len() - 1]
            .replace("var.location", &format!("{location:?}"))
            .replace("data.google_container_cluster.cluster.node_locations", &format!("toset({zones})"));
        let input = scratch("node-count", expression);
        let mut terraform = Command::new(root.join("bin/terraform"));
        terraform.arg("console").current_dir(input.parent().expect("it is in a folder")).env("CHECKPOINT_DISABLE", "1");
        let ended = terraform.stdin(std::fs::File::open(&input).expect("it was written")).output().expect("it starts");
        assert_eq!(String::from_utf8_lossy(&ended.stdout).trim(), expected, "{location} {zones}: {ended:?}");
    }
}

#[test]
fn members_and_their_helpers_take_the_listed_regions_in_turn() {
    let text = r#"#[region("eu-central-1, us-east-1")] cluster c[3]; external clients;
        #[balanced] let asked = clients.input::<(MemberId<c>, u64)>("in").demux(c);
        clients.output("out", asked.unordered().map(#[cost_ns(100_000)] |(client, n)| (client, n / 2)));"#;
    let file = scratch("spread.ir", text);
    let file = file.to_str().expect("it is UTF-8");
    let json =
        |args: &[&str]| suki_opt(&[args, &["--target", "aws-three-regions", "--max-machines", "6"]].concat()).json();
    let nodes = json(&[file, "--emit", "terraform"]);
    let pools = nodes["resource"]["aws_eks_node_group"].as_object().expect("it has pools").values();
    let sizes: Vec<_> = pools.map(|it| (it["region"].as_str(), it["scaling_config"]["min_size"].as_u64())).collect();
    assert_eq!(sizes, [(Some("eu-central-1"), Some(4)), (Some("us-east-1"), Some(2))]);

    let list = json(&["deploy", file, "--dry-run"]);
    let sets = list["items"].as_array().expect("it has items").iter().filter(|it| it["kind"] == "StatefulSet");
    let pods: Vec<&Value> = sets.map(|set| &set["spec"]["template"]).collect();
    assert!(pods.len() >= 6, "the plan has helpers");
    for pod in pods {
        let expected = if pod["metadata"]["labels"]["suki-opt/family"] == "c-1" { "us-east-1" } else { "eu-central-1" };
        assert_eq!(pod["spec"]["nodeSelector"]["topology.kubernetes.io/region"], expected, "{}", pod["metadata"]);
    }
}

#[test]
fn pods_ask_for_the_nodes_that_are_described() {
    let file = voting("selected", "#[region(\"eu-central-1\")]");
    let file = file.to_str().expect("it is UTF-8");
    let args = ["deploy", file, "--dry-run", "--target", "aws-three-regions", "--max-machines", "4"];
    let list = run(&mut cached(&args)).succeeds().json();
    let sets: Vec<&Value> =
        list["items"].as_array().expect("it has items").iter().filter(|it| it["kind"] == "StatefulSet").collect();
    assert_eq!(sets.len(), 7, "three participants, and four processes on the machine of the leader");
    for set in sets {
        let selector = &set["spec"]["template"]["spec"]["nodeSelector"];
        assert_eq!(selector["node.kubernetes.io/instance-type"], "m6i.xlarge");
        assert_eq!(selector["topology.kubernetes.io/region"], "eu-central-1");
    }
}

#[test]
fn what_no_cloud_has_is_refused() {
    let open = voting("nowhere", "");
    emit(&open, "emulated-cluster").refuses(2, &["names no cloud provider", "gcp-n2-standard-4", "[cloud]"]);
    let other = voting("other-cloud", "#[machine(\"m6i.xlarge\")]");
    emit(&other, "gcp-n2-standard-4")
        .refuses(1, &["Google Cloud has no machine type `m6i.xlarge`, which `leader` requests"]);
    let template = voting("template", "#[machine(\"n2-${size}\")]");
    emit(&template, "gcp-n2-standard-4").refuses(1, &["Terraform would evaluate `n2-${size}`"]);
    let far = voting("far", "#[region(\"eu-central-1\")]");
    let text = std::fs::read_to_string(&far).expect("it is there");
    let text = text.replacen("cluster participants", "#[region(\"us-east-1\")] cluster participants", 1);
    emit(&scratch("far.ir", text), "aws-three-regions").exits(0, "a cluster on AWS is limited to one region");
}

#[test]
#[ignore = "slow: needs Terraform"]
fn terraform_accepts_the_files() {
    let root = PathBuf::from(std::env::var_os("TERRAFORM").expect("TERRAFORM names the folder that it is in"));
    let far = std::fs::read_to_string(voting("valid", "#[region(\"eu-central-1\")]")).expect("it is there");
    let far = far.replacen("cluster participants", "#[region(\"us-east-1\")] cluster participants", 1);
    let [open, far] = [voting("valid-open", ""), scratch("valid-far.ir", far)];
    let zone = voting("valid-zone", "#[region(\"us-east-1a\")]");
    let names = "[regions]\nnames = [\"us-east-1a\", \"us-east-1b\", \"eu-central-1\"]\n";
    let zones = scratch("zones.toml", format!("base = \"aws-three-regions\"\nname = \"zones\"\n{names}"));
    let zones = zones.to_str().expect("it is UTF-8");
    let (google, aws) = ("gcp-n2-standard-4", "aws-three-regions");
    let cases = [(&open, google), (&open, aws), (&far, google), (&far, aws), (&zone, google), (&zone, zones)];
    for (file, target) in cases {
        let folder = empty_folder("terraform.d");
        std::fs::write(folder.join("nodes.tf.json"), emit(file, target).stdout).expect("a file");
        let plugins = format!("-plugin-dir={}", root.join("plugins").display());
        for words in [&["init", "-backend=false", &plugins][..], &["validate"]] {
            let mut terraform = Command::new(root.join("bin/terraform"));
            // Otherwise it asks for newer versions of itself.
            run(terraform.args(words).current_dir(&folder).env("CHECKPOINT_DISABLE", "1")).succeeds();
        }
    }
}

/// Member 0 also runs the process, so it has more machines than the others.
#[test]
fn each_region_gets_the_nodes_of_its_own_members() {
    let text = r#"#[region("eu-central-1")] process a; #[region("eu-central-1, us-east-1")] cluster b[2]; colocate(a, b); external clients;
        let all = clients.input::<u64>("in").send(a).unordered().map(#[cost_ns(20_000)] |x| (x.0, x.1 ^ 1)).broadcast(b);
        clients.output("out", all.map(#[cost_ns(20_000)] |x| (x.0, x.1 ^ 2)));"#;
    let file = scratch("uneven.ir", text).display().to_string();
    let folder = crate::support::fresh("uneven.d");
    let emit = format!("terraform,rust={}", folder.display());
    let nodes =
        suki_opt(&[&file, "--target", "aws-three-regions", "--max-machines", "5", "--emit", &emit]).succeeds().json();
    let pools = nodes["resource"]["aws_eks_node_group"].as_object().expect("it has pools").values();
    let sizes = Vec::from_iter(pools.filter_map(|it| it["scaling_config"]["min_size"].as_u64()));
    let manifest = crate::support::read_json(folder.join("manifest.json"));
    let machines = manifest["machines"].as_array().expect("it shares machines");
    let of_member =
        |member| machines.iter().filter(|it| it["name"].to_string().contains(&format!("/{member}/"))).count() as u64;
    assert!(sizes == [0, 1].map(of_member) && sizes[0] > sizes[1], "{sizes:?} {machines:?}");
}
