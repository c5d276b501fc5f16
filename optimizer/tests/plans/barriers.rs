//! The deprecated functions that find barriers.

use crate::support::read;

#[test]
#[allow(deprecated)]
fn the_deprecated_functions_find_barriers_and_obstacles() {
    use suki_rewrites::barrier::{find, obstacles};
    let (program, streams) = read(
        r#"process p; external clients; tick t at p;
        #[rate(0.0001)] let changes = clients.input::<u64>("changes").send(p);
        let asks = clients.input::<u64>("asks").send(p);
        let replies = asks.batch(t).cross_singleton(changes.batch(t).persist().count());
        clients.output("replies", replies.map(|((client, _), value)| (client, *value)).all_ticks());"#,
    );
    let rate = |id| if program.operator(id).name.as_deref() == Some("changes") { 0.0 } else { 1.0 };
    let mut encoded = suki_rewrites::encode(&program, &streams);
    encoded.use_barriers(&find(&program, &streams, &rate));
    assert_eq!(encoded.rare_events().count(), 1);
    assert_eq!(obstacles(&program, &streams, &rate), []);

    assert!(find(&program, &streams, &|_| 1.0).is_empty());
    let [(_, cause)] = &obstacles(&program, &streams, &|_| 1.0)[..] else { panic!("expected one obstacle") };
    assert!(cause.fix.contains("#[rate]"), "{cause:?}");
}
