//! A rateless invertible Bloom lookup table (Yang, Gilad and Alizadeh, SIGCOMM 2024).
//!
//! A set is coded as an endless sequence of symbols. An entry is added to symbol i with probability 1 / (1 + i/2). The
//! receiver subtracts its own symbols, which leaves only the differing entries, and peels those off one by one.

use dynamo_sim::{Entry, PolicyContext, Reconciliation, Turn, fail_policy};

/// The number of symbols in the first message.
const FIRST_BATCH: usize = 16;

/// The side that began the exchange sends batches of symbols, until the other side stops asking for more.
pub(crate) struct RatelessIblt {
    /// The factor by which each batch multiplies the number of symbols sent. A larger one saves round trips, but sends
    /// more symbols than are needed.
    growth: f64,
    own: Encoder,
    decoder: Decoder,
}

impl RatelessIblt {
    pub(crate) fn new(growth: f64) -> RatelessIblt {
        if growth <= 1.0 {
            fail_policy("needs a `growth` above 1");
        }
        RatelessIblt { growth, own: Encoder::default(), decoder: Decoder::default() }
    }

    fn next_batch(&mut self) -> Vec<u8> {
        let total = FIRST_BATCH.max((self.own.length as f64 * self.growth).ceil() as usize);
        self.own.extend(total - self.own.length).into_iter().flat_map(Symbol::to_bytes).collect()
    }
}

impl Reconciliation for RatelessIblt {
    fn load(&mut self, _cx: &mut PolicyContext, entries: Vec<Entry>) {
        self.own = Encoder::new(entries);
    }

    fn start(&mut self, _cx: &mut PolicyContext) -> Vec<u8> {
        self.next_batch()
    }

    fn receive(&mut self, _cx: &mut PolicyContext, message: &[u8]) -> Turn {
        // An empty message asks for more symbols.
        if message.is_empty() {
            return Turn::reply(self.next_batch());
        }
        let theirs: Vec<Symbol> = message.as_chunks().0.iter().map(Symbol::from_bytes).collect();
        self.decoder.add(&theirs, &self.own.extend(theirs.len()));
        if !self.decoder.is_complete() {
            return Turn::reply(Vec::new());
        }
        let mut turn = Turn::default();
        turn.send = self.decoder.keys(-1);
        turn.request = self.decoder.keys(1);
        turn
    }
}

/// The sum of some entries. Only counts of 0 and ±1 matter, so the count may wrap.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Symbol {
    key: u128,
    hash: u64,
    checksum: u64,
    count: i8,
}

impl Symbol {
    const BYTES: usize = Entry::BYTES + 8 + 1;

    fn of(key: u128, hash: u64) -> Symbol {
        Symbol { key, hash, checksum: mix(mix(mix(hash) ^ key as u64) ^ (key >> 64) as u64), count: 1 }
    }

    /// Adds `other` if `sign` is 1, and subtracts it if `sign` is -1.
    fn add(&mut self, other: &Symbol, sign: i8) {
        self.key ^= other.key;
        self.hash ^= other.hash;
        self.checksum ^= other.checksum;
        self.count = self.count.wrapping_add(other.count.wrapping_mul(sign));
    }

    fn has_one_entry(&self) -> bool {
        matches!(self.count, 1 | -1) && Symbol::of(self.key, self.hash).checksum == self.checksum
    }

    fn to_bytes(self) -> Vec<u8> {
        [&self.key.to_be_bytes()[..], &self.hash.to_be_bytes(), &self.checksum.to_be_bytes(), &self.count.to_be_bytes()]
            .concat()
    }

    fn from_bytes(bytes: &[u8; Symbol::BYTES]) -> Symbol {
        let Entry { key, hash, .. } = Entry::from_bytes(std::array::from_fn(|index| bytes[index]));
        let checksum = u64::from_be_bytes(std::array::from_fn(|index| bytes[Entry::BYTES + index]));
        Symbol { key, hash, checksum, count: bytes[Symbol::BYTES - 1] as i8 }
    }
}

/// One entry, with the next symbol that it belongs to. Its checksum seeds the sequence, so both sides get the same one.
struct Source {
    entry: Symbol,
    index: usize,
    random: u64,
}

impl Source {
    fn new(entry: Symbol) -> Source {
        Source { entry, index: 0, random: entry.checksum }
    }

    /// Returns the current index and moves on, unless that index is `end` or beyond.
    fn next_below(&mut self, end: usize) -> Option<usize> {
        let index = self.index;
        if index >= end {
            return None;
        }
        // An entry skips all symbols after i, up to and including j, with probability (i+1)(i+2) / ((j+1)(j+2)).
        self.random = mix(self.random);
        let uniform = (self.random as f64 + 1.0) / u64::MAX as f64;
        let product = (index as f64 + 1.0) * (index as f64 + 2.0) / uniform;
        self.index = (((product + 0.25).sqrt() - 1.5).ceil() as usize).max(index + 1);
        Some(index)
    }
}

/// Produces the symbols of a set.
#[derive(Default)]
pub(crate) struct Encoder {
    sources: Vec<Source>,
    /// The number of symbols produced.
    length: usize,
}

impl Encoder {
    pub(crate) fn new(entries: Vec<Entry>) -> Encoder {
        Encoder {
            sources: entries.into_iter().map(|entry| Source::new(Symbol::of(entry.key, entry.hash))).collect(),
            length: 0,
        }
    }

    /// Returns the next `count` symbols.
    pub(crate) fn extend(&mut self, count: usize) -> Vec<Symbol> {
        let start = self.length;
        self.length += count;
        let mut symbols = vec![Symbol::default(); count];
        for source in &mut self.sources {
            while let Some(index) = source.next_below(self.length) {
                symbols[index - start].add(&source.entry, 1);
            }
        }
        symbols
    }
}

/// Recovers the entries that only one side has.
#[derive(Default)]
pub(crate) struct Decoder {
    /// The sender's symbols, less the receiver's and the recovered entries.
    remainder: Vec<Symbol>,
    /// The recovered entries. Their count is 1 if the sender has them, and -1 if the receiver does.
    recovered: Encoder,
}

impl Decoder {
    /// Takes the next symbols of both sides, and peels off every entry that is alone in a symbol.
    pub(crate) fn add(&mut self, theirs: &[Symbol], own: &[Symbol]) {
        let mut to_visit = Vec::new();
        for (index, known) in self.recovered.extend(theirs.len()).iter().enumerate() {
            let mut symbol = theirs[index];
            symbol.add(&own[index], -1);
            symbol.add(known, -1);
            to_visit.push(self.remainder.len());
            self.remainder.push(symbol);
        }
        while let Some(index) = to_visit.pop() {
            if !self.remainder[index].has_one_entry() {
                continue;
            }
            let mut source = Source::new(self.remainder[index]);
            while let Some(index) = source.next_below(self.remainder.len()) {
                self.remainder[index].add(&source.entry, -1);
                to_visit.push(index);
            }
            self.recovered.sources.push(source);
        }
    }

    /// Whether all differences are recovered. Every entry belongs to the first symbol, so that one empties last.
    pub(crate) fn is_complete(&self) -> bool {
        self.remainder.first() == Some(&Symbol::default())
    }

    pub(crate) fn keys(&self, count: i8) -> Vec<u128> {
        let entries = self.recovered.sources.iter().map(|source| source.entry).filter(|entry| entry.count == count);
        entries.map(|entry| entry.key).collect()
    }
}

/// One step of the SplitMix64 generator.
fn mix(bits: u64) -> u64 {
    let bits = bits.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}
