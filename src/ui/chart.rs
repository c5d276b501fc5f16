//! Line charts as SVG, with linear or logarithmic axes and one color for each line.

use super::number::grouped;
use std::fmt::Write;

const WIDTH: f64 = 720.0;
const HEIGHT: f64 = 420.0;
/// Room for numbers and words around the plot: left, top, right, bottom.
const MARGIN: [f64; 4] = [90.0, 40.0, 190.0, 60.0];
/// Numbers at one axis, about.
const TICKS: f64 = 5.0;
/// Told apart by people who see fewer colours, too.
const COLOURS: [&str; 8] = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#56b4e9", "#e69f00", "#000000", "#999999"];

/// A chart.
pub struct Chart {
    /// Above it.
    pub title: String,
    /// Below the horizontal axis.
    pub x: &'static str,
    /// Beside the vertical axis.
    pub y: &'static str,
    /// What is drawn.
    pub lines: Vec<Line>,
}

/// One line with its points.
pub struct Line {
    name: String,
    points: Vec<(f64, f64)>,
    /// The text beside each point, if there is any.
    labels: Vec<String>,
    is_dashed: bool,
}

impl Line {
    /// Through these points from left to right; those that are no numbers are left out.
    pub fn new(name: String, points: impl IntoIterator<Item = (f64, f64)>) -> Self {
        let mut points = Vec::from_iter(points.into_iter().filter(|(x, y)| x.is_finite() && y.is_finite()));
        points.sort_by(|one, other| one.0.total_cmp(&other.0).then(one.1.total_cmp(&other.1)));
        points.dedup();
        Line { name, points, labels: Vec::new(), is_dashed: false }
    }

    /// Connects labeled points in the given order, so the line may bend back. It omits points that logarithmic axes cannot show.
    pub fn labeled(name: String, points: impl IntoIterator<Item = ((f64, f64), String)>) -> Self {
        let (points, labels) =
            points.into_iter().filter(|((x, y), _)| x.ln().is_finite() && y.ln().is_finite()).unzip();
        Line { name, points, labels, is_dashed: false }
    }

    /// With dashes.
    pub fn dashed(self) -> Self {
        Line { is_dashed: true, ..self }
    }
}

impl Chart {
    /// Draws the chart with axes that begin at zero.
    pub fn svg(&self) -> String {
        self.draw(|values| Axis::to(values.iter().copied().fold(0.0, f64::max)))
    }

    /// Draws the chart with logarithmic axes.
    pub fn logarithmic_svg(&self) -> String {
        self.draw(Axis::logarithmic)
    }

    fn draw(&self, axis: fn(&[f64]) -> Axis) -> String {
        let (xs, ys): (Vec<f64>, Vec<f64>) = self.lines.iter().flat_map(|line| &line.points).copied().unzip();
        let (x, y) = (axis(&xs), axis(&ys));
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" font-family=\"sans-serif\" \
             font-size=\"12\">\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n"
        );
        self.draw_axes(&mut svg, &x, &y);
        for (number, line) in self.lines.iter().enumerate() {
            draw(&mut svg, line, number, &x, &y);
        }
        svg.push_str("</svg>\n");
        svg
    }

    fn draw_axes(&self, svg: &mut String, x: &Axis, y: &Axis) {
        let [left, top, right, bottom] = MARGIN;
        let (floor, end) = (HEIGHT - bottom, WIDTH - right);
        // Strings take all text.
        let _ = writeln!(svg, "<text x=\"{left}\" y=\"22\" font-size=\"15\">{}</text>", escaped(&self.title));
        for tick in x.ticks() {
            let at = across(x.share(tick));
            let _ = writeln!(svg, "<path d=\"M{at:.1} {top}V{floor}\" stroke=\"#ddd\"/>");
            let _ = writeln!(
                svg,
                "<text x=\"{at:.1}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
                floor + 18.0,
                x.number(tick)
            );
        }
        for tick in y.ticks() {
            let at = down(y.share(tick));
            let _ = writeln!(svg, "<path d=\"M{left} {at:.1}H{end}\" stroke=\"#ddd\"/>");
            let _ = writeln!(
                svg,
                "<text x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{}</text>",
                left - 8.0,
                at + 4.0,
                y.number(tick)
            );
        }
        let _ = writeln!(svg, "<path d=\"M{left} {top}V{floor}H{end}\" stroke=\"black\" fill=\"none\"/>");
        let middle = (left + end) / 2.0;
        let _ = writeln!(
            svg,
            "<text x=\"{middle}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
            HEIGHT - 16.0,
            escaped(self.x)
        );
        let middle = (top + floor) / 2.0;
        let _ = writeln!(
            svg,
            "<text transform=\"translate(18 {middle}) rotate(-90)\" text-anchor=\"middle\">{}</text>",
            escaped(self.y)
        );
    }
}

fn draw(svg: &mut String, line: &Line, number: usize, x: &Axis, y: &Axis) {
    let colour = COLOURS[number % COLOURS.len()];
    let dashes = if line.is_dashed { " stroke-dasharray=\"6 4\"" } else { "" };
    let place = |point: &(f64, f64)| format!("{:.1},{:.1}", across(x.share(point.0)), down(y.share(point.1)));
    let points: Vec<String> = line.points.iter().map(place).collect();
    let _ = writeln!(
        svg,
        "<polyline points=\"{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"2\"{dashes}/>",
        points.join(" ")
    );
    for (position, point) in line.points.iter().enumerate() {
        let (at, height) = (across(x.share(point.0)), down(y.share(point.1)));
        if let Some(label) = line.labels.get(position) {
            // Neighboring lines have their labels on opposite sides.
            let (dx, dy, anchor) = if number.is_multiple_of(2) { (-5.0, -5.0, "end") } else { (5.0, 12.0, "start") };
            let style = format!("text-anchor=\"{anchor}\" font-size=\"10\" fill=\"{colour}\"");
            let _ =
                writeln!(svg, "<text x=\"{:.1}\" y=\"{:.1}\" {style}>{}</text>", at + dx, height + dy, escaped(label));
        }
        let _ = writeln!(svg, "<circle cx=\"{at:.1}\" cy=\"{height:.1}\" r=\"3.5\" fill=\"{colour}\"/>");
    }
    let (left, top) = (WIDTH - MARGIN[2] + 14.0, MARGIN[1] + 18.0 * number as f64 + 6.0);
    let _ = writeln!(svg, "<path d=\"M{left} {top}h22\" stroke=\"{colour}\" stroke-width=\"2\"{dashes}/>");
    let _ = writeln!(svg, "<text x=\"{}\" y=\"{}\">{}</text>", left + 28.0, top + 4.0, escaped(&line.name));
}

/// Where a share of the width is.
fn across(share: f64) -> f64 {
    MARGIN[0] + share * (WIDTH - MARGIN[0] - MARGIN[2])
}

/// Where a share of the height is.
fn down(share: f64) -> f64 {
    HEIGHT - MARGIN[3] - share * (HEIGHT - MARGIN[1] - MARGIN[3])
}

/// An axis between round numbers.
enum Axis {
    /// From zero to `most`.
    Linear { most: f64, step: f64 },
    /// Between two powers of ten, given by their exponents.
    Logarithmic { first: i32, last: i32 },
}

impl Axis {
    fn to(most: f64) -> Self {
        if most <= 0.0 {
            return Axis::Linear { most: 1.0, step: 1.0 };
        }
        let rough = most / TICKS;
        let power = 10_f64.powf(rough.log10().floor());
        let step = [1.0, 2.0, 5.0, 10.0].map(|step| step * power).into_iter().find(|step| *step >= rough);
        let step = step.unwrap_or(10.0 * power);
        Axis::Linear { most: (most / step).ceil() * step, step }
    }

    fn logarithmic(values: &[f64]) -> Self {
        let first = values.iter().map(|value| value.log10().floor() as i32).min().unwrap_or(0);
        Axis::Logarithmic {
            first,
            last: values.iter().map(|value| value.log10().ceil() as i32).fold(first + 1, i32::max),
        }
    }

    fn ticks(&self) -> Vec<f64> {
        match *self {
            Axis::Linear { most, step } => {
                (0..=(most / step).round() as u32).map(|number| f64::from(number) * step).collect()
            }
            Axis::Logarithmic { first, last } => (first..=last).map(|exponent| 10_f64.powi(exponent)).collect(),
        }
    }

    fn share(&self, value: f64) -> f64 {
        match *self {
            Axis::Linear { most, .. } => value / most,
            Axis::Logarithmic { first, last } => (value.log10() - f64::from(first)) / f64::from(last - first),
        }
    }

    fn number(&self, tick: f64) -> String {
        let step = if let Axis::Linear { step, .. } = *self { step } else { tick };
        if step >= 1.0 {
            grouped(tick.round() as u64)
        } else {
            format!("{tick:.*}", (-step.log10() - 1e-9).ceil() as usize)
        }
    }
}

pub(super) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn axes_are_round() {
        let check = |most: f64, expect: &[&str]| {
            let axis = Axis::to(most);
            assert_eq!(axis.ticks().iter().map(|tick| axis.number(*tick)).collect::<Vec<_>>(), expect, "{most}");
        };
        check(20.0, &["0", "5", "10", "15", "20"]);
        check(17_410.0, &["0", "5,000", "10,000", "15,000", "20,000"]);
        check(0.23, &["0.00", "0.05", "0.10", "0.15", "0.20", "0.25"]);
        check(0.0, &["0", "1"]);
    }

    #[test]
    fn logarithmic_axes_span_powers_of_ten() {
        let points = [(100.0, 0.02), (0.0, 1.0), (10_000.0, 0.1)].map(|point| (point, format!("at {}", point.0)));
        let svg = Chart { title: "t".into(), x: "x", y: "y", lines: vec![Line::labeled("a".into(), points)] }
            .logarithmic_svg();
        assert!(svg.contains("points=\"90.0,263.7 530.0,40.0\"") && !svg.contains(">at 0<"), "{svg}");
        assert!([">1,000<", ">0.01<", ">0.1<", ">at 10000<"].iter().all(|text| svg.contains(text)), "{svg}");
    }

    #[test]
    fn points_are_where_they_belong() {
        let points = [(10.0, 100.0), (5.0, 50.0), (f64::NAN, 1.0)];
        let lines = vec![Line::new("a < b".into(), points).dashed()];
        let svg = Chart { title: "t".into(), x: "x", y: "y", lines }.svg();
        assert!(svg.contains("points=\"310.0,200.0 530.0,40.0\""), "{svg}");
        assert!(svg.contains("a &lt; b") && svg.contains("stroke-dasharray"), "{svg}");
        assert_eq!(svg.matches("<circle").count(), 2);
    }
}
