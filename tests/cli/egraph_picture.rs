//! The picture in `book/src/egraph.md`, drawn from the e-graph of that page's program.
//!
//! Each row has one logical class, followed by its located classes in a column for each kind of place.

use crate::support::{check_golden, files, root, with_stdin};
use serde_json::Value;
use std::collections::BTreeMap;

const COLUMNS: [&str; 6] =
    ["logical class", "root process", "helper", "partitions", "partitions by field 0", "partitions by the element"];
const WIDTHS: [usize; 6] = [290, 190, 190, 190, 190, 190];
const LINE: usize = 15;

struct Class {
    name: String,
    column: usize,
    /// The name of the logical class in its row.
    stream: String,
    /// The label and the operand classes of each node.
    nodes: Vec<(String, Vec<String>)>,
}

fn short(class: &str) -> String {
    class.trim_end_matches(".0").replace("stream-", "s").replace("site-", "#")
}

fn class(graph: &Value, name: &str, place: &str) -> Class {
    let nodes = (0..).map_while(|number| graph["nodes"].get(format!("{name}.{number}")));
    let mut nodes = Vec::from_iter(nodes.map(|node| {
        let operands = node["children"].as_array().unwrap().iter().map(|it| short(it.as_str().unwrap()));
        (node["op"].as_str().unwrap().to_string(), Vec::from_iter(operands))
    }));
    if name.starts_with("stream") {
        return Class { name: short(name), column: 0, stream: short(name), nodes };
    }
    let stream = nodes[0].1[0].clone();
    nodes.iter_mut().for_each(|(_, operands)| drop(operands.remove(0)));
    let words: Vec<&str> = place.split([' ', ',']).collect();
    let (column, location) = match words[..] {
        [location] => (1, location),
        ["helper", "0", "of", location] => (2, location),
        ["partitioned", _, _, _, location] => (3, location),
        ["partitioned", _, _, _, location, "", "by", "0"] => (4, location),
        ["partitioned", _, _, _, location, "", "by", "the", "element"] => (5, location),
        _ => panic!("the picture has no column for `{place}`"),
    };
    nodes[0].0 = format!("at {location}");
    Class { name: short(name), column, stream, nodes }
}

/// Returns the length of the longest path from a source to a logical class.
fn depth(classes: &[Class], name: &str) -> usize {
    let nodes = &classes.iter().find(|it| it.name == name).unwrap().nodes;
    nodes.iter().flat_map(|(_, operands)| operands).map(|it| 1 + depth(classes, it)).max().unwrap_or(0)
}

fn draw(classes: &[Class]) -> String {
    let mut rows: BTreeMap<_, Vec<&Class>> = BTreeMap::new();
    classes.iter().for_each(|it| rows.entry((depth(classes, &it.stream), &it.stream)).or_default().push(it));
    let left = |column: usize| 10 + WIDTHS[..column].iter().sum::<usize>();
    let text = |x: usize, y: usize, weight: &str, words: &str| {
        let words = words.replace('&', "&amp;").replace('<', "&lt;");
        format!("<text x=\"{x}\" y=\"{y}\" font-weight=\"{weight}\">{words}</text>\n")
    };
    let mut body: String = COLUMNS.iter().enumerate().map(|(it, name)| text(left(it), 20, "bold", name)).collect();
    let mut top = 30;
    for row in rows.values() {
        let height = |class: &Class| LINE * (class.nodes.len() + 1) + 8;
        for class in row {
            let (x, fill) = (left(class.column), if class.column == 0 { "#fdf0d5" } else { "#e3eefa" });
            let (width, height) = (WIDTHS[class.column] - 10, height(class));
            body += &format!(
                "<rect x=\"{x}\" y=\"{top}\" width=\"{width}\" height=\"{height}\" rx=\"6\" fill=\"{fill}\" stroke=\"#667\"/>\n"
            );
            body += &text(x + 6, top + LINE, "bold", &class.name);
            for (line, (label, operands)) in class.nodes.iter().enumerate() {
                let words = format!("{label} {}", operands.join(" "));
                body += &text(x + 6, top + LINE * (line + 2), "normal", words.trim_end());
            }
        }
        top += row.iter().map(|it| height(it)).max().unwrap_or(0) + 10;
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {} {top}\" font-family=\"monospace\" font-size=\"12\">\n\
         <rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n{body}</svg>\n",
        left(WIDTHS.len())
    )
}

#[test]
fn the_picture_of_the_e_graph_is_up_to_date() {
    let page = std::fs::read_to_string(root().join("book/src/egraph.md")).unwrap();
    let (_, program) = files(&page).into_iter().next().unwrap();
    let run = with_stdin(&["plan", "-", "--max-machines", "4", "--emit", "egraph"], program.as_bytes());
    let graph: Value = serde_json::from_str(&run.stdout).unwrap();
    let data = graph["class_data"].as_object().unwrap();
    let classes = Vec::from_iter(data.iter().map(|(name, it)| class(&graph, name, it["type"].as_str().unwrap())));
    let nodes: usize = classes.iter().map(|it| it.nodes.len()).sum();
    assert!(page.contains(&format!("{nodes} e-nodes in {} e-classes", classes.len())), "the summary counts others");
    check_golden("book/src/egraph.svg", &draw(&classes));
}
