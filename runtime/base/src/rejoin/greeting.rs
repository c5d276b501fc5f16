//! Decides from its greeting whether a process may occupy the slot of a `#[rejoin]` member.

use super::Storage;
use crate::wire::greeting::Greeting;
use crate::wire::hello::Refusal;

impl Greeting {
    /// Checks that this process may follow `known` at a slot of a `#[rejoin]` cluster. `is_alive`: `known` still has its session.
    ///
    /// # Errors
    /// [`Refusal::Incarnation`] if the member has been replaced, and [`Refusal::Fenced`] if its folder is an old copy.
    pub fn may_follow(&self, known: &Greeting, storage: Storage, is_alive: bool) -> Result<(), Refusal> {
        let [new, old] = [self, known].map(|greeting| greeting.incarnation.unwrap_or_default());
        if storage != Storage::None && new.id == old.id {
            let is_copy = self.starts < known.starts || (self.starts == known.starts && self.nonce != known.nonce);
            return if is_copy { Err(Refusal::Fenced) } else { Ok(()) };
        }
        // A diskless member that has reached no peer at its start has only its clock, which must not exclude it for good.
        if new < old && (is_alive || storage != Storage::None) { Err(Refusal::Incarnation) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rejoin::Incarnation;
    use crate::wire::fields::Fields;

    fn greeting(generation: u64, id: u64, starts: u64, nonce: u64) -> Greeting {
        Greeting { incarnation: Some(Incarnation { generation, id }), starts, nonce }
    }

    #[test]
    fn a_greeting_is_read_as_written() {
        for greeting in [greeting(1, 2, 3, 4), Greeting { incarnation: None, starts: 5, nonce: 6 }] {
            assert_eq!(Greeting::decode(&mut Fields(&greeting.encode())), Some(greeting));
        }
    }

    #[test]
    fn replaced_members_and_old_copies_are_refused() {
        let check = |new: Greeting, storage, is_alive| new.may_follow(&greeting(50, 7, 3, 1), storage, is_alive).err();
        assert_eq!(check(greeting(50, 7, 3, 1), Storage::Lazy, true), None, "the same process");
        assert_eq!(check(greeting(51, 7, 4, 2), Storage::Lazy, true), None, "a restart");
        assert_eq!(check(greeting(90, 8, 1, 2), Storage::Lazy, true), None, "a replacement");
        assert_eq!(check(greeting(50, 7, 3, 2), Storage::Durable, false), Some(Refusal::Fenced));
        assert_eq!(check(greeting(49, 7, 2, 2), Storage::Lazy, false), Some(Refusal::Fenced));
        assert_eq!(check(greeting(9, 0, 9, 2), Storage::Lazy, false), Some(Refusal::Incarnation));
        assert_eq!(check(greeting(9, 1, 0, 2), Storage::None, true), Some(Refusal::Incarnation));
        assert_eq!(check(greeting(9, 1, 0, 2), Storage::None, false), None, "a clock that was set back");
    }
}
