//! The division of a chain of operators into consecutive stages, so that the busiest stage has the least load.

/// The number of positions at which a stage may start. A longer chain loses those between its lightest neighbors.
const STARTS_MAX: usize = 64;
/// The share of the load that a further stage must remove.
const RELIEF_MIN: f64 = 0.02;

/// Groups of operators in the order of the dataflow. All loads are nanoseconds per unit of workload.
pub(super) struct Chain {
    pub loads_ns: Vec<f64>,
    pub edges: Vec<Edge>,
}

/// A stream, by the positions of its producer and its readers. It costs a message if they are in different stages.
pub(super) struct Edge {
    pub from: usize,
    pub to: Vec<usize>,
    pub send_ns: f64,
    pub receive_ns: f64,
}

/// A division of a chain.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Stages {
    /// The position at which each stage after the first starts.
    pub starts: Vec<usize>,
    /// The load of the busiest stage, and that of all stages.
    pub load_ns: f64,
    total_ns: f64,
}

impl Stages {
    /// Returns the number of the stage at a position.
    pub fn of(&self, position: usize) -> u8 {
        self.starts.partition_point(|start| *start <= position) as u8
    }
}

impl Chain {
    /// Returns the best divisions into at most `count_max` stages, beginning with the whole chain. Each relieves the one before.
    pub fn divide(&self, count_max: usize) -> Vec<Stages> {
        let bounds = self.bounds();
        let from = |first: usize| Vec::from_iter(bounds.iter().map(|end| self.load_ns(bounds[first]..*end)));
        let loads_ns: Vec<Vec<f64>> = (0..bounds.len()).map(from).collect();
        // For each boundary, the best division of the chain before it. Each round adds one stage.
        let whole = |load_ns: &f64| Some(Stages { starts: Vec::new(), load_ns: *load_ns, total_ns: *load_ns });
        let mut best: Vec<Option<Stages>> = loads_ns[0].iter().map(whole).collect();
        let mut found = Vec::from_iter(best[bounds.len() - 1].clone());
        for _ in 1..count_max.min(bounds.len() - 1) {
            let extended = |end: usize| {
                let options = (1..end).filter_map(|start| {
                    let (before, last_ns) = (best[start].as_ref()?, loads_ns[start][end]);
                    Some((before.load_ns.max(last_ns), before.total_ns + last_ns, before, bounds[start]))
                });
                let (load_ns, total_ns, before, start) =
                    options.min_by(|one, other| one.0.total_cmp(&other.0).then(one.1.total_cmp(&other.1)))?;
                Some(Stages { starts: [&before.starts[..], &[start]].concat(), load_ns, total_ns })
            };
            best = (0..bounds.len()).map(extended).collect();
            let limit_ns = found[found.len() - 1].load_ns * (1.0 - RELIEF_MIN);
            found.extend(best[bounds.len() - 1].clone().filter(|stages| stages.load_ns < limit_ns));
        }
        found
    }

    /// Returns the positions at which a stage may start, and the length of the chain.
    fn bounds(&self) -> Vec<usize> {
        let mut bounds = Vec::from_iter(0..=self.loads_ns.len());
        while bounds.len() > STARTS_MAX + 1 {
            let around = |at: &usize| self.loads_ns[bounds[at - 1]..bounds[at + 1]].iter().sum::<f64>();
            let lightest =
                (1..bounds.len() - 1).map(|at| (around(&at), at)).min_by(|one, other| one.0.total_cmp(&other.0));
            bounds.remove(lightest.expect("the chain is long").1);
        }
        bounds
    }

    /// Returns the load of one stage, including its messages.
    fn load_ns(&self, stage: std::ops::Range<usize>) -> f64 {
        let message_ns = |edge: &Edge| match stage.contains(&edge.from) {
            true if edge.to.iter().any(|to| !stage.contains(to)) => edge.send_ns,
            false if edge.to.iter().any(|to| stage.contains(to)) => edge.receive_ns,
            _ => 0.0,
        };
        self.loads_ns
            .get(stage.clone())
            .map_or(0.0, |own| own.iter().copied().chain(self.edges.iter().map(message_ns)).sum())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the starts of each division of a pipeline, given the cost of a message behind each operator but the last.
    fn starts(loads_ns: &[f64], messages_ns: &[f64]) -> Vec<Vec<usize>> {
        let edge = |(from, ns): (usize, &f64)| Edge { from, to: vec![from + 1], send_ns: *ns, receive_ns: *ns };
        let chain = Chain { loads_ns: loads_ns.to_vec(), edges: messages_ns.iter().enumerate().map(edge).collect() };
        chain.divide(usize::MAX).into_iter().map(|stages| stages.starts).collect()
    }

    #[test]
    fn a_stage_is_added_only_if_it_relieves_the_busiest_one() {
        assert_eq!(starts(&[10.0; 4], &[0.0; 3]), [vec![], vec![2], vec![1, 2, 3]]);
        assert_eq!(starts(&[30.0, 10.0, 10.0], &[0.0; 2]), [vec![], vec![1]]);
    }

    #[test]
    fn an_expensive_stream_is_not_cut() {
        assert_eq!(starts(&[10.0; 4], &[1.0, 100.0, 2.0]), [vec![], vec![1], vec![1, 3]]);
    }

    #[test]
    fn a_long_chain_keeps_the_bounds_of_its_heavy_operators() {
        let loads_ns = Vec::from_iter((0..300).map(|position| if position % 100 == 99 { 1e6 } else { 1.0 }));
        assert_eq!(starts(&loads_ns, &[0.0; 299]).last().map(Vec::len), Some(2));
    }
}
