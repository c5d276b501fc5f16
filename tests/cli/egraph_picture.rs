//! The picture in `book/src/egraph.md`, drawn from the e-graph of that page's program.
//!
//! Each row has one logical class, followed by its located classes in a column for each kind of place. Edges run in the gaps
//! between rows and columns. The extracted nodes are found from the placements in the certificate.

use crate::support::{check_golden, files, root, with_stdin};
use serde_json::Value;
use std::collections::BTreeMap;

const COLUMNS: [&str; 6] =
    ["logical class", "root process", "helper", "partitions", "partitions by field 0", "partitions by the element"];
const WIDTHS: [usize; 6] = [310, 208, 208, 208, 208, 208];
const GAP: usize = 28;
const PLAIN: &str = "#667";
const EXTRACTED: &str = "#c2410c";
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

/// A node, as the name of its class and its position there.
type NodeId<'a> = (&'a str, usize);

/// Returns the chains of nodes that begin in the class `name` and match `placements` from last to first.
fn extractions<'a>(classes: &'a [Class], name: &'a str, placements: &[Value]) -> Vec<Vec<NodeId<'a>>> {
    let Some((last, earlier)) = placements.split_last() else { return Vec::new() };
    let class = classes.iter().find(|it| it.name == name).unwrap();
    let column = match last["distribution"].as_str() {
        Some("One") => 1,
        Some("Any") => 3,
        _ if last["distribution"].to_string().contains('0') => 4,
        _ => 5,
    };
    let mut found = Vec::new();
    for (position, (rule, operands)) in class.nodes.iter().enumerate() {
        let is_placed = last["rule"] == *rule && class.column == column;
        let tails = match operands.first() {
            // It becomes no operator, so it has no placement.
            Some(operand) if rule == "widen" => extractions(classes, operand, placements),
            Some(operand) if is_placed => extractions(classes, operand, earlier),
            None if is_placed && earlier.is_empty() => vec![Vec::new()],
            _ => continue,
        };
        found.extend(tails.into_iter().map(|tail| [vec![(name, position)], tail].concat()));
    }
    found
}

fn left(column: usize) -> usize {
    GAP + WIDTHS[..column].iter().sum::<usize>()
}

fn height(class: &Class) -> usize {
    LINE * (class.nodes.len() + 1) + 8
}

/// Returns the top of the row of each logical class, and the height of the picture.
fn rows(classes: &[Class]) -> (BTreeMap<&str, usize>, usize) {
    let mut heights: BTreeMap<_, usize> = BTreeMap::new();
    for class in classes {
        let tallest = heights.entry((depth(classes, &class.stream), class.stream.as_str())).or_default();
        *tallest = height(class).max(*tallest);
    }
    let (mut tops, mut top) = (BTreeMap::new(), 20 + GAP);
    for ((_, stream), height) in heights {
        tops.insert(stream, top);
        top += height + GAP;
    }
    (tops, top)
}

/// Returns the path from the node at height `y` of `class` to the class `to`, whose row begins at `top`.
fn edge(class: &Class, y: usize, to: &Class, top: usize, is_on_the_right: bool) -> String {
    let (x, target) = (left(class.column), left(to.column));
    let (right, title) = (left(class.column + 1) - GAP, top + LINE - 4);
    if class.column == 0 {
        let (start, lane, end) =
            if is_on_the_right { (right, right + 8, right - 60) } else { (x, x - GAP / 2, x + 60) };
        format!("M{start} {y}H{lane}V{}H{end}v-{GAP}", top + height(to) + GAP)
    } else if to.column == class.column {
        format!("M{x} {y}H{}V{title}H{x}", x - GAP / 2)
    } else if to.column == class.column + 1 {
        format!("M{right} {y}H{}V{title}H{target}", right + GAP / 2)
    } else {
        format!("M{right} {y}H{}V{}H{}V{top}", right + GAP / 2, top - GAP * 2 / 3, target + 90)
    }
}

fn draw(classes: &[Class], extracted: &[NodeId<'_>]) -> String {
    let text = |x: usize, y: usize, style: &str, words: &str| {
        let words = words.trim_end().replace('&', "&amp;").replace('<', "&lt;");
        format!("<text x=\"{x}\" y=\"{y}\"{style}>{words}</text>\n")
    };
    let bold = " font-weight=\"bold\"";
    let marked = format!("{bold} fill=\"{EXTRACTED}\"");
    let mut body: String = COLUMNS.iter().enumerate().map(|(it, name)| text(left(it), 20, bold, name)).collect();
    let (tops, bottom) = rows(classes);
    for class in classes {
        let (x, top) = (left(class.column), tops[class.stream.as_str()]);
        let fill = if class.column == 0 { "#fdf0d5" } else { "#e3eefa" };
        let stroke = if extracted.iter().any(|(name, _)| *name == class.name) { EXTRACTED } else { PLAIN };
        let (width, height) = (WIDTHS[class.column] - GAP, height(class));
        body += &format!(
            "<rect x=\"{x}\" y=\"{top}\" width=\"{width}\" height=\"{height}\" rx=\"6\" fill=\"{fill}\" stroke=\"{stroke}\"/>\n"
        );
        body += &text(x + 6, top + LINE, bold, &class.name);
        for (position, (label, operands)) in class.nodes.iter().enumerate() {
            let (y, is_extracted) = (top + LINE * (position + 2), extracted.contains(&(&class.name, position)));
            let (style, color) = if is_extracted { (marked.as_str(), EXTRACTED) } else { ("", PLAIN) };
            body += &text(x + 6, y, style, &format!("{label} {}", operands.join(" ")));
            for to in classes.iter().filter(|it| operands.contains(&it.name) && (is_extracted || class.column == 0)) {
                // The two ways to compute a stream get opposite sides, so that their edges do not cross.
                let is_on_the_right = position > 0;
                let path = edge(class, y - 4, to, tops[to.stream.as_str()], is_on_the_right);
                body += &format!(
                    "<path d=\"{path}\" fill=\"none\" stroke=\"{color}\" stroke-width=\"1.5\" marker-end=\"url(#tip{})\"/>\n",
                    &color[1..]
                );
            }
        }
    }
    let tips = [PLAIN, EXTRACTED].map(|color| {
        format!(
            "<marker id=\"tip{}\" markerWidth=\"6\" markerHeight=\"6\" refX=\"6\" refY=\"3\" orient=\"auto\">\
             <path d=\"M0 0L6 3L0 6z\" fill=\"{color}\"/></marker>\n",
            &color[1..]
        )
    });
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {} {bottom}\" font-family=\"monospace\" font-size=\"12\">\n\
         {}<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n{body}</svg>\n",
        left(WIDTHS.len()),
        tips.concat()
    )
}

#[test]
fn the_picture_of_the_e_graph_is_up_to_date() {
    let page = std::fs::read_to_string(root().join("book/src/egraph.md")).unwrap();
    let (_, program) = files(&page).into_iter().next().unwrap();
    let [graph, certificate] = ["egraph", "certificate"]
        .map(|product| with_stdin(&["plan", "-", "--max-machines", "4", "--emit", product], program.as_bytes()).json());
    let data = graph["class_data"].as_object().unwrap();
    let classes = Vec::from_iter(data.iter().map(|(name, it)| class(&graph, name, it["type"].as_str().unwrap())));
    let nodes: usize = classes.iter().map(|it| it.nodes.len()).sum();
    assert!(page.contains(&format!("{nodes} e-nodes in {} e-classes", classes.len())), "the summary counts others");
    let output = short(graph["root_eclasses"][0].as_str().unwrap());
    let extracted = extractions(&classes, &output, certificate["placements"].as_array().unwrap());
    assert_eq!(extracted.len(), 1, "{certificate} must identify one plan: {extracted:?}");
    check_golden("book/src/egraph.svg", &draw(&classes, &extracted[0]));
}
