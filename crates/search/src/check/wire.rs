//! A binary encoding for sending seed results to the process that accumulates them.
//!
//! Both processes are the same build and nothing is stored, so the encoding has no field names and no version. Unlike
//! the JSON of result files, it preserves every bit of a float.

use std::collections::{BTreeMap, BTreeSet};

use crate::campaign::harms::CheckHarmKind;
use crate::campaign::runs::backlog::Backlog;
use crate::campaign::runs::facts::{Fact, FactValue};
use crate::campaign::runs::late_writes::LateWrite;
use crate::campaign::runs::opportunity::{LimitOpportunity, Need};
use crate::kernel::time::Span;
use crate::measure::metrics::{FailureReason, LossCause};
use crate::measure::{Metric, MetricValue};
use crate::protocol::coverage::{Coverage, CoveragePoint};
use crate::scenario::generate::swarm::FaultKind;
use dynamo_sim_core::check::expectation::{Query, QueryFilter};
use dynamo_sim_core::check::opportunities::Opportunities;
use dynamo_sim_core::check::{Property, PropertyResult};

/// A value that can be sent to another process.
pub trait Wire: Sized {
    fn write_to(&self, out: &mut Vec<u8>);

    /// Decodes a value. Returns `None` if the input is malformed.
    fn read_from(input: &mut Reader<'_>) -> Option<Self>;
}

/// A cursor over the remaining input.
pub struct Reader<'a> {
    pub bytes: &'a [u8],
    /// Interned strings. A `&'static str` is decoded by leaking it, and this set limits that to once per distinct
    /// string.
    pub leaked: &'a mut BTreeSet<&'static str>,
}

/// Implements [`Wire`] for a struct by its fields, or for an enum by its variants or its `ALL` list. Omitting a field
/// or variant is a compile error. The check's own types invoke it in their own files.
macro_rules! wire {
    ($type:ident { $($field:tt),+ }) => {
        const _: () = {
            use $crate::check::wire::{Reader, Wire};

            impl Wire for $type {
                fn write_to(&self, out: &mut Vec<u8>) {
                    $( self.$field.write_to(out); )+
                }

                #[allow(clippy::init_numbered_fields, reason = "one form serves both kinds of struct")]
                fn read_from(input: &mut Reader<'_>) -> Option<Self> {
                    Some(Self { $( $field: Wire::read_from(input)? ),+ })
                }
            }
        };
    };
    ($type:ident $(<$($of:ident),+>)?: $( $variant:ident $(($($part:ident),+))? $({ $($field:ident),+ })? )|+) => {
        const _: () = {
            use $crate::check::wire::{Reader, Wire};

            enum Tag { $($variant),+ }

            impl$(<$($of: Wire),+>)? Wire for $type$(<$($of),+>)? {
                fn write_to(&self, out: &mut Vec<u8>) {
                    match self {$(
                        Self::$variant $(($($part),+))? $({ $($field),+ })? => {
                            out.push(Tag::$variant as u8);
                            $($( $part.write_to(out); )+)?
                            $($( $field.write_to(out); )+)?
                        }
                    )+}
                }

                fn read_from(input: &mut Reader<'_>) -> Option<Self> {
                    let tag = *input.bytes.split_off_first()?;
                    $(if tag == Tag::$variant as u8 {
                        $($( let $part = Wire::read_from(input)?; )+)?
                        $($( let $field = Wire::read_from(input)?; )+)?
                        return Some(Self::$variant $(($($part),+))? $({ $($field),+ })?);
                    })+
                    None
                }
            }
        };
    };
    ($type:ident::$all:ident) => {
        wire_via!(
            $type,
            usize,
            |value| $type::$all.iter().position(|variant| variant == value).expect("the list has every variant"),
            |index| $type::$all.get(index).copied()
        );
    };
}
pub(super) use wire;

/// Implements [`Wire`] for a type by converting it to another type and back.
macro_rules! wire_via {
    ($type:ty, $other:ty, |$value:ident| $encode:expr, |$sent:ident| $decode:expr) => {
        impl Wire for $type {
            fn write_to(&self, out: &mut Vec<u8>) {
                let $value = self;
                <$other>::write_to(&$encode, out);
            }

            fn read_from(input: &mut Reader<'_>) -> Option<Self> {
                let $sent = <$other>::read_from(input)?;
                $decode
            }
        }
    };
}

wire_via!(Opportunities, u32, |opportunities| opportunities.to_bits(), |bits| Some(Opportunities::from_bits(bits)));
wire!(Query { metric, narrow });
wire!(QueryFilter { window, client, nodes, step });
wire!(Span { 0 });
wire!(Fact: Opportunities | LateWrite | Backlog | IsImprecise(query) | ValueForBound(query) | Reads(query) | LimitOpportunity(query));
wire! { FactValue:
    Opportunities(opportunities) | LateWrite(late) | Backlog(backlog) | IsImprecise(is_imprecise)
    | ValueForBound(value) | Reads(reads) | LimitOpportunity(opportunity) | Absent | NotStored
}
wire!(LimitOpportunity: Given | Prevented(need) | Missing(need));
wire!(Need::ALL);
wire!(LateWrite: None | Some | WithVectorClocks);
wire!(Backlog: Grew(requests) | ClosedLoop | Unknown);
wire!(PropertyResult: Held | Violated { violations, example } | NotJudged(reason));
wire!(MetricValue: Number(value) | TooFewSamples | Never | NotJudged | NothingToMeasure | AtLeast(value));
wire!(Option<T>: None | Some(value));
wire!(Result<T, E>: Ok(value) | Err(error));
wire!(CheckHarmKind::ALL);
wire!(FailureReason::ALL);
wire!(FaultKind::ALL);
wire!(LossCause::ALL);
wire!(Property::ALL);

wire_via!(bool, u128, |value| u128::from(*value), |number| Some(number != 0));
wire_via!(u32, u128, |value| u128::from(*value), |number| number.try_into().ok());
wire_via!(u64, u128, |value| u128::from(*value), |number| number.try_into().ok());
wire_via!(usize, u128, |value| *value as u128, |number| number.try_into().ok());
wire_via!(f64, u64, |value| value.to_bits(), |bits| Some(f64::from_bits(bits)));
wire_via!(Metric, String, |metric| metric.to_string(), |path| Metric::from_path(&path));
wire_via!(
    Coverage,
    Vec<u64>,
    |coverage| CoveragePoint::ALL.iter().map(|point| coverage.count(*point)).collect(),
    |counts| {
        let mut coverage = Coverage::default();
        CoveragePoint::ALL.iter().zip(counts).for_each(|(point, count)| coverage.add(*point, count));
        Some(coverage)
    }
);

/// Uses the variable-length encoding LEB128, because most numbers are small counts.
impl Wire for u128 {
    fn write_to(&self, out: &mut Vec<u8>) {
        let mut rest = *self;
        while rest >= 0x80 {
            out.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        out.push(rest as u8);
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        let last = input.bytes.iter().position(|byte| *byte < 0x80)?;
        Some(input.bytes.split_off(..=last)?.iter().rfold(0, |high, byte| high << 7 | u128::from(byte & 0x7f)))
    }
}

impl Wire for String {
    fn write_to(&self, out: &mut Vec<u8>) {
        self.len().write_to(out);
        out.extend(self.as_bytes());
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        let length = usize::read_from(input)?;
        String::from_utf8(input.bytes.split_off(..length)?.into()).ok()
    }
}

impl Wire for &'static str {
    fn write_to(&self, out: &mut Vec<u8>) {
        self.to_string().write_to(out);
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        let text = String::read_from(input)?;
        let text = input.leaked.get(text.as_str()).copied().unwrap_or_else(|| text.leak());
        input.leaked.insert(text);
        Some(text)
    }
}

macro_rules! tuple {
    ($($type:ident $at:tt),+) => {
        impl<$($type: Wire),+> Wire for ($($type),+) {
            fn write_to(&self, out: &mut Vec<u8>) {
                $( self.$at.write_to(out); )+
            }

            fn read_from(input: &mut Reader<'_>) -> Option<Self> {
                Some(($($type::read_from(input)?),+))
            }
        }
    };
}
tuple!(A 0, B 1);
tuple!(A 0, B 1, C 2);

impl<T: Wire> Wire for Vec<T> {
    fn write_to(&self, out: &mut Vec<u8>) {
        write_all(self.iter(), out);
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        let mut items = Vec::new();
        for _ in 0..usize::read_from(input)? {
            items.push(T::read_from(input)?);
        }
        Some(items)
    }
}

impl<T: Wire, const N: usize> Wire for [T; N] {
    fn write_to(&self, out: &mut Vec<u8>) {
        write_all(self.iter(), out);
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        Vec::<T>::read_from(input)?.try_into().ok()
    }
}

impl<T: Wire + Ord> Wire for BTreeSet<T> {
    fn write_to(&self, out: &mut Vec<u8>) {
        write_all(self.iter(), out);
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        let mut set = BTreeSet::new();
        set.extend(Vec::<T>::read_from(input)?);
        Some(set)
    }
}

impl<K: Wire + Ord, V: Wire> Wire for BTreeMap<K, V> {
    fn write_to(&self, out: &mut Vec<u8>) {
        write_all(self.keys(), out);
        for value in self.values() {
            value.write_to(out);
        }
    }

    fn read_from(input: &mut Reader<'_>) -> Option<Self> {
        let mut map = BTreeMap::new();
        for key in Vec::read_from(input)? {
            map.insert(key, V::read_from(input)?);
        }
        Some(map)
    }
}

fn write_all<'a, T: Wire + 'a>(items: impl ExactSizeIterator<Item = &'a T>, out: &mut Vec<u8>) {
    items.len().write_to(out);
    for item in items {
        item.write_to(out);
    }
}
