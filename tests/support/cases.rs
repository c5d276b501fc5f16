//! Turns the cases of a loop into tests that can be scheduled, timed and run by their names.

/// Declares a slow test for each name, which calls `$check` with that name, and the list `NAMES` of all names.
///
/// The tests after `release:` are put into a module of that name, which only `.ci/run --release` runs.
/// The form `module => check, ..: [name, ..]` declares the tests in each of several new modules.
macro_rules! cases {
    ($($module:ident => $check:ident),+: $names:tt) => {
        $(mod $module {
            use super::$check;
            cases!(@list $check, $names);
        })+
    };
    (@list $check:ident, [$($name:ident),+ $(,)?]) => {
        cases!($check: $($name)+);
    };
    ($check:ident: $($name:ident)+ $(; release: $($rare:ident)+)?) => {
        #[allow(dead_code, reason = "only some tests compare it with a directory")]
        pub const NAMES: &[&str] = &[$(stringify!($name),)+ $($(stringify!($rare),)+)?];
        $(
            #[test]
            #[ignore = "slow: builds a program"]
            fn $name() {
                $check(stringify!($name));
            }
        )+
        $(mod release {
            $(
                #[test]
                #[ignore = "release: the slow tier runs a sample of these cases"]
                fn $rare() {
                    super::$check(stringify!($rare));
                }
            )+
        })?
    };
}
