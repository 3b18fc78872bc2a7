//! Sequential specifications that histories are checked against.

use smallvec::SmallVec;

use super::Model;

/// A single-value register with read, write and compare-and-set. `None` means that there is no value.
#[derive(Clone, Copy, Debug, Default)]
pub struct Register {
    /// The initial value.
    pub initial: Option<i64>,
}

/// An operation on a [`Register`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RegisterCall {
    /// A read that returned this value.
    Read(Option<i64>),
    /// A write of this value.
    Write(Option<i64>),
    /// Compare and set.
    Cas {
        /// The expected value.
        from: Option<i64>,
        /// The new value.
        to: Option<i64>,
        /// Whether the swap succeeded. A failure shows that the register did not hold `from`.
        done: bool,
    },
}

impl Model for Register {
    type State = Option<i64>;
    type Input = RegisterCall;

    fn initial(&self) -> Option<i64> {
        self.initial
    }

    fn step(&self, state: &Option<i64>, input: &RegisterCall) -> Option<Option<i64>> {
        match *input {
            RegisterCall::Read(value) => (value == *state).then_some(*state),
            RegisterCall::Write(value) => Some(value),
            RegisterCall::Cas { from, to, done: true } => (from == *state).then_some(to),
            RegisterCall::Cas { from, done: false, .. } => (from != *state).then_some(*state),
        }
    }

    fn observes(&self, input: &RegisterCall) -> bool {
        matches!(input, RegisterCall::Read(_) | RegisterCall::Cas { done: false, .. })
    }
}

/// A string that supports get, put and append.
#[derive(Clone, Copy, Debug, Default)]
pub struct Text;

/// An operation on a [`Text`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TextCall {
    /// A read that returned this string.
    Get(String),
    /// A write that replaced the string.
    Put(String),
    /// An append of this suffix.
    Append(String),
}

impl Model for Text {
    type State = String;
    type Input = TextCall;

    fn initial(&self) -> String {
        String::new()
    }

    fn step(&self, state: &String, input: &TextCall) -> Option<String> {
        match input {
            TextCall::Get(text) => (text == state).then(|| state.clone()),
            TextCall::Put(text) => Some(text.clone()),
            TextCall::Append(text) => Some(format!("{state}{text}")),
        }
    }

    fn observes(&self, input: &TextCall) -> bool {
        matches!(input, TextCall::Get(_))
    }
}

/// A multi-value register, as in Dynamo (§4.4): a write replaces the versions in its context and is concurrent with all
/// others.
///
/// The state is the set of visible versions: a delete removes versions and adds none.
#[derive(Clone, Copy, Debug, Default)]
pub struct MultiValueRegister {
    /// Whether every write replaces all versions, so that there are no siblings.
    pub last_write_wins: bool,
}

/// An operation on a [`MultiValueRegister`]. Writes are identified by ID.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MultiValueCall {
    /// A read that returned exactly these write IDs, sorted and excluding deletes.
    Read(Vec<u64>),
    /// A write or a delete.
    Write {
        /// The ID of this write.
        id: u64,
        /// The sorted IDs of the writes in its context.
        replaces: Vec<u64>,
        /// Whether the write is a delete.
        deletes: bool,
    },
}

impl Model for MultiValueRegister {
    type State = SmallVec<u64, 4>;
    type Input = MultiValueCall;

    fn initial(&self) -> Self::State {
        SmallVec::new()
    }

    fn step(&self, state: &Self::State, input: &MultiValueCall) -> Option<Self::State> {
        match input {
            MultiValueCall::Read(ids) => (ids[..] == state[..]).then(|| state.clone()),
            MultiValueCall::Write { id, replaces, deletes } => {
                let survives = |sibling: &u64| !self.last_write_wins && replaces.binary_search(sibling).is_err();
                let mut next = SmallVec::with_capacity(state.len() + 1);
                next.extend(state.iter().copied().filter(survives));
                if let (false, Err(index)) = (deletes, next.binary_search(id)) {
                    next.insert(index, *id);
                }
                Some(next)
            }
        }
    }

    fn observes(&self, input: &MultiValueCall) -> bool {
        matches!(input, MultiValueCall::Read(_))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_cas_requires_different_value() {
        let register = Register { initial: None };
        let failed = |from| RegisterCall::Cas { from: Some(from), to: Some(9), done: false };
        assert_eq!(register.step(&Some(0), &failed(0)), None);
        assert_eq!(register.step(&Some(0), &failed(1)), Some(Some(0)));
        let done = RegisterCall::Cas { from: Some(0), to: Some(9), done: true };
        assert_eq!((register.step(&Some(0), &done), register.step(&Some(1), &done)), (Some(Some(9)), None));
    }

    #[test]
    fn write_replaces_context_and_keeps_concurrent_siblings() {
        let write = |id, replaces: &[u64]| MultiValueCall::Write { id, replaces: replaces.to_vec(), deletes: false };
        let step = |state: &[u64], call: &MultiValueCall| {
            MultiValueRegister::default().step(&state.into(), call).map(SmallVec::into_vec)
        };
        assert_eq!(step(&[1], &write(2, &[1])), Some(vec![2]));
        assert_eq!(step(&[2], &write(3, &[1])), Some(vec![2, 3]));
        assert_eq!(step(&[2, 3], &write(4, &[2, 3])), Some(vec![4]));
        let delete = MultiValueCall::Write { id: 5, replaces: vec![2], deletes: true };
        assert_eq!(step(&[2, 3], &delete), Some(vec![3]));
        assert_eq!(step(&[3], &MultiValueCall::Read(vec![2, 3])), None);
        assert_eq!(step(&[3], &MultiValueCall::Read(vec![3])), Some(vec![3]));
    }
}
