//! Compares the crash states of random sequences of file calls with an independent enumeration.
//!
//! The model undoes changes, and forgets those that are synced. The reference does the opposite: it keeps a journal of all
//! effects, and replays each allowed subset of them from the start.

use super::{crash::Status, *};
use crate::wire::mix;

const SECTOR: usize = 4;
const BLOCK: usize = 2 * SECTOR;
const HOST: usize = 1;
const DIRECTORIES: [u64; 2] = [100, 101];
const NAMES: [Name; 3] = [(DIRECTORIES[0], "a"), (DIRECTORIES[0], "b"), (DIRECTORIES[1], "c")];

/// A sequence ends once it has this many unsynced effects. One more call adds a few.
const UNSYNCED_MAX: usize = 7;

type Name = (u64, &'static str);

/// What a program can see: the file of each name, and its contents.
type View = BTreeMap<Name, (u64, Vec<u8>)>;

#[derive(Clone, Debug)]
enum Effect {
    Sector(u64, usize, Vec<u8>),
    Extend(u64, usize),
    Truncate(u64, usize),
    Names(Vec<(Name, Option<u64>)>),
}

impl Effect {
    fn names(&self) -> Vec<Name> {
        if let Self::Names(names) = self { names.iter().map(|(name, _)| *name).collect() } else { Vec::new() }
    }

    fn is_synced_by(&self, inode: u64) -> bool {
        match self {
            Self::Sector(file, ..) | Self::Extend(file, _) | Self::Truncate(file, _) => *file == inode,
            Self::Names(names) => names.last().is_some_and(|((directory, _), _)| *directory == inode),
        }
    }
}

#[derive(Clone, Default)]
struct Tree {
    names: BTreeMap<Name, u64>,
    lengths: BTreeMap<u64, usize>,
    sectors: BTreeMap<(u64, usize), Vec<u8>>,
}

impl Tree {
    fn apply(&mut self, effect: &Effect) {
        match effect {
            Effect::Sector(file, index, bytes) => _ = self.sectors.insert((*file, *index), bytes.clone()),
            Effect::Extend(file, length) => _ = self.lengths.insert(*file, *length),
            Effect::Truncate(file, length) => {
                self.lengths.insert(*file, *length);
                self.sectors.retain(|(inode, index), _| inode != file || index * SECTOR < *length);
            }
            Effect::Names(names) => {
                for (name, file) in names {
                    self.names.remove(name);
                    self.names.extend(file.map(|file| (*name, file)));
                }
            }
        }
    }

    fn contents(&self, file: u64) -> Vec<u8> {
        let byte =
            |at: usize| self.sectors.get(&(file, at / SECTOR)).and_then(|sector| sector.get(at % SECTOR).copied());
        (0..self.lengths.get(&file).copied().unwrap_or(0)).map(|at| byte(at).unwrap_or(0)).collect()
    }

    fn view(&self) -> View {
        self.names.iter().map(|(name, file)| (*name, (*file, self.contents(*file)))).collect()
    }
}

/// Makes each call on the model and on the reference.
struct Both {
    disk: Disk,
    /// What the running program sees.
    tree: Tree,
    /// Each effect, and whether it has been synced.
    journal: Vec<(Effect, bool)>,
}

impl Both {
    fn new() -> Self {
        let disk = Disk { block_bytes: BLOCK as u64, sector_bytes: SECTOR as u64, ..Disk::default() };
        Self { disk, tree: Tree::default(), journal: Vec::new() }
    }

    fn log(&mut self, effect: Effect) {
        self.tree.apply(&effect);
        self.journal.push((effect, false));
    }

    fn set_names(&mut self, names: &[(Name, Option<u64>)]) {
        let link = |file: Option<u64>| Value::Link(file.map(|file| (0, file)));
        let edit = |&(name, file): &(Name, Option<u64>)| Edit {
            cell: Cell::Name((0, name.0), name.1.into()),
            before: link(self.tree.names.get(&name).copied()),
            after: link(file),
        };
        self.disk.change_names(Call { host: HOST, ..Call::default() }, names.iter().map(edit).collect());
        self.log(Effect::Names(names.to_vec()));
    }

    fn set_contents(&mut self, file: u64, new: &[u8]) {
        let old = self.tree.contents(file);
        let image = |bytes: &[u8]| Image {
            length: bytes.len() as u64,
            blocks: (0..).zip(bytes.chunks(BLOCK).map(<[u8]>::to_vec)).collect(),
        };
        self.disk.change_contents(Call { host: HOST, ..Call::default() }, (0, file), &image(&old), &image(new));
        for index in 0..new.len().div_ceil(SECTOR) {
            let end = (index + 1) * SECTOR;
            let sector =
                |bytes: &[u8]| -> Vec<u8> { (end - SECTOR..end).map(|at| bytes.get(at).map_or(0, |it| *it)).collect() };
            if sector(&old) != sector(new) {
                self.log(Effect::Sector(file, index, sector(new)));
                if end.is_multiple_of(BLOCK) && (old.len() + 1..new.len()).contains(&end) {
                    self.log(Effect::Extend(file, end));
                }
            }
        }
        if new.len() != old.len() {
            self.log(if new.len() > old.len() { Effect::Extend } else { Effect::Truncate }(file, new.len()));
        }
    }

    fn write(&mut self, file: u64, bytes: Range<usize>, byte: u8) {
        let mut contents = self.tree.contents(file);
        contents.resize(contents.len().max(bytes.end), 0);
        contents[bytes].fill(byte);
        self.set_contents(file, &contents);
    }

    fn sync(&mut self, inode: u64) {
        self.disk.sync((0, inode));
        self.journal.iter_mut().for_each(|(effect, is_synced)| *is_synced |= effect.is_synced_by(inode));
    }

    fn sync_range(&mut self, file: u64, bytes: Range<usize>) {
        self.disk.sync_range((0, file), bytes.start as u64..bytes.end as u64);
        for (effect, is_synced) in self.journal.iter_mut().filter(|(effect, _)| effect.is_synced_by(file)) {
            *is_synced |= !matches!(effect, Effect::Sector(_, index, _) if bytes.clone().all(|at| at / BLOCK != *index * SECTOR / BLOCK));
        }
    }

    /// `nth` counts the calls from 1. It serves as the number of a new file, and as the byte that is written.
    fn random_call(&mut self, seed: u64, nth: u8) {
        let draw = |salt, limit: usize| mix(mix(seed, nth.into()), salt) as usize % limit;
        let (name, other) = (NAMES[draw(0, NAMES.len())], NAMES[draw(1, NAMES.len())]);
        let Some(&file) = self.tree.names.get(&name) else { return self.set_names(&[(name, Some(nth.into()))]) };
        let (other_file, start) = (self.tree.names.get(&other).copied(), draw(2, 3 * SECTOR));
        let bytes = start..start + 1 + draw(3, SECTOR);
        match draw(4, 12) {
            0 => self.set_names(&[(name, None)]),
            1 | 2 if other_file != Some(file) => self.set_names(&[(name, None), (other, Some(file))]),
            3 if other_file.is_none() => self.set_names(&[(other, Some(file))]),
            4 | 5 => {
                let mut contents = self.tree.contents(file);
                contents.resize(start, 0);
                self.set_contents(file, &contents);
            }
            6 => self.sync(file),
            7 => self.sync(name.0),
            8 => {
                self.write(file, bytes.clone(), nth);
                self.sync_range(file, bytes);
            }
            _ => self.write(file, bytes, nth),
        }
    }

    fn unsynced(&self) -> Vec<usize> {
        (0..self.journal.len()).filter(|at| !self.journal[*at].1).collect()
    }

    fn expected(&self) -> BTreeSet<View> {
        let unsynced = self.unsynced();
        let replay = |mask: u32| {
            let (mut tree, mut lost_names) = (Tree::default(), Vec::new());
            for (at, (effect, _)) in self.journal.iter().enumerate() {
                if unsynced.iter().position(|it| *it == at).is_some_and(|bit| mask >> bit & 1 == 1) {
                    lost_names.extend(effect.names());
                } else if effect.names().iter().any(|name| lost_names.contains(name)) {
                    return None;
                } else {
                    tree.apply(effect);
                }
            }
            Some(tree.view())
        };
        (0..1 << unsynced.len()).filter_map(replay).collect()
    }

    fn states_of_model(&mut self, seed: u64) -> Vec<View> {
        let (crash, tree) = (self.disk.crash(HOST), &self.tree);
        let status = |inode: Inode| {
            let links = tree.names.values().chain(&DIRECTORIES).filter(|it| **it == inode.1).count() as u64;
            (inode, Status { links, length: tree.contents(inode.1).len() as u64 })
        };
        let view = |lost: Vec<bool>| {
            let mut tree = tree.clone();
            for reverted in crash.reverted(&lost) {
                tree.apply(&match reverted {
                    (Cell::Sector(file, at), Value::Bytes(bytes)) => {
                        Effect::Sector(file.1, *at as usize, bytes.clone())
                    }
                    (Cell::Length(file), Value::Length(length)) => Effect::Extend(file.1, *length as usize),
                    (Cell::Name(_, name), Value::Link(file)) => {
                        let name = NAMES.into_iter().find(|it| name == it.1).unwrap();
                        Effect::Names(vec![(name, file.map(|file| file.1))])
                    }
                    other => panic!("{other:?}"),
                });
            }
            tree.view()
        };
        crash.states(&crash.inodes().into_iter().map(status).collect(), seed).map(view).collect()
    }
}

#[test]
fn crash_states_are_those_of_an_independent_enumeration() {
    let mut total = 0;
    for seed in 0..500 {
        let mut both = Both::new();
        both.set_names(&[(NAMES[0], Some(0))]);
        both.write(0, 0..SECTOR + 2, u8::MAX);
        both.sync(0);
        both.sync(NAMES[0].0);
        for nth in 1..=2 + seed as u8 % 12 {
            if both.unsynced().len() < UNSYNCED_MAX {
                both.random_call(seed, nth);
            }
        }
        let (states, journal) = (both.states_of_model(seed), &both.journal);
        assert_eq!(states[0], both.tree.view(), "the first state loses nothing: {journal:?}");
        let distinct: BTreeSet<View> = states.iter().cloned().collect();
        assert_eq!(distinct, both.expected(), "seed {seed}: {journal:?}");
        assert_eq!(distinct.len(), states.len(), "seed {seed} repeats a state: {journal:?}");
        total += states.len();
    }
    assert!(total > 2_500, "the sequences have only {total} states");
}

#[test]
fn a_lost_length_comes_early_among_many_writes() {
    let mut both = Both::new();
    both.set_names(&[(NAMES[0], Some(0))]);
    both.write(0, 0..SECTOR, 1);
    both.disk.sync_host(HOST);
    both.set_contents(0, &[&[1; SECTOR][..], &[0; 100 * SECTOR]].concat());
    for sector in (0..=100).rev() {
        both.write(0, sector * SECTOR..(sector + 1) * SECTOR, 2);
    }
    let contents: Vec<_> = both.states_of_model(0).iter().map(|view| view[&NAMES[0]].1.clone()).collect();
    assert_eq!(contents[..3], [vec![2; 101 * SECTOR], vec![1; SECTOR], vec![2; SECTOR]]);
}

#[test]
fn a_crash_keeps_what_another_host_has_written() {
    let mut disk = Disk::default();
    let image = |byte| Image { length: 1, blocks: [(0, vec![byte])].into() };
    for (host, byte) in [(HOST, 1), (0, 2), (HOST, 3)] {
        disk.change_contents(Call { host, ..Call::default() }, (0, 0), &image(byte - 1), &image(byte));
    }
    let crash = disk.crash(HOST);
    assert_eq!(crash.reverted(&crash.losing_all()), [(&Cell::Sector((0, 0), 0), &Value::Bytes(vec![2]))]);
}
