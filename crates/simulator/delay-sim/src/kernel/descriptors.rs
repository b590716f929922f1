//! The table of descriptors: what each number stands for, with its flags, offset, owner and locks.
//!
//! As in Linux, a *descriptor* is a number, and its copies share one *description*. The table has every simulated object, and the real
//! descriptors that the program has opened through a wrapper. For any other number, callers ask the real kernel.
//!
//! A simulated object needs a real number, but not a real object. Its descriptors begin as *placeholders*: copies of one real socket
//! that is never used. A closed placeholder stays open as a *spare*, for the next object. `real/placeholders.rs` replaces a placeholder
//! by a real object when a call needs one.

use super::Object;
use std::collections::BTreeSet;

/// The numbers of a device and of an inode on it.
pub(crate) type Inode = (u64, u64);

/// What a description stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FdKind {
    Simulated(Object),
    File(Inode),
    Directory(Inode),
    /// One end of a real `socketpair`.
    PairedSocket,
    /// A crash has closed the socket or the file, and the program still has the number. The value is the `S_IFMT` bits of the real
    /// descriptor that has taken its place.
    Dead(libc::mode_t),
    /// Only the real kernel knows the type, the flags and the offset.
    Unknown,
}

/// What the copies of a descriptor share.
pub(crate) struct Description {
    pub(crate) kind: FdKind,
    /// As from `F_GETFL`.
    pub(crate) flags: i32,
    /// The offset in a file, unless the real kernel has to be asked for it.
    pub(crate) offset: Option<u64>,
    /// No real object of this kind stands behind the descriptors.
    pub(crate) is_placeholder: bool,
    copies: u32,
}

/// A lock on a file that the program has taken through a descriptor.
#[derive(Clone, Copy)]
pub(crate) struct Lock {
    pub(crate) inode: u64,
    pub(crate) host: usize,
    /// The operation of `flock`, or `None` for a lock on a range.
    pub(crate) operation: Option<i32>,
}

#[derive(Default)]
pub(crate) struct Descriptor {
    /// An index into [`Descriptors::descriptions`].
    description: usize,
    pub(crate) closes_on_exec: bool,
    /// The host whose crash closes this real descriptor.
    pub(crate) owner: Option<usize>,
    /// The program whose end closes this descriptor.
    pub(crate) program: usize,
    pub(crate) lock: Option<Lock>,
    /// The host that has used `F_SETLK` on this descriptor.
    pub(crate) process_locker: Option<usize>,
}

#[derive(Default)]
pub(crate) struct Descriptors {
    /// By number.
    table: Vec<Option<Descriptor>>,
    descriptions: Vec<Description>,
    /// The indices of the descriptions that have no descriptor any more.
    unused: Vec<usize>,
    /// The real socket of which the placeholders are copies.
    pub(crate) original: Option<i32>,
    pub(crate) spares: BTreeSet<i32>,
    /// Code that the simulator does not see may use the descriptors, as a child process does. Every simulated object then has a real
    /// one, and every real descriptor is [`FdKind::Unknown`].
    pub(crate) are_exposed: bool,
    /// The program that gets new descriptors.
    pub(crate) running_program: usize,
    /// A real descriptor of `/dev/null`. That is the standard input, until a program gets another one there.
    pub(crate) null: i32,
}

impl Descriptors {
    pub(crate) fn get(&self, fd: i32) -> Option<&Descriptor> {
        self.table.get(fd as usize)?.as_ref()
    }

    pub(crate) fn get_mut(&mut self, fd: i32) -> Option<&mut Descriptor> {
        self.table.get_mut(fd as usize)?.as_mut()
    }

    /// All descriptors with their numbers, lowest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i32, &Descriptor)> {
        (0..).zip(&self.table).filter_map(|(fd, descriptor)| Some((fd, descriptor.as_ref()?)))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (i32, &mut Descriptor)> {
        (0..).zip(&mut self.table).filter_map(|(fd, descriptor)| Some((fd, descriptor.as_mut()?)))
    }

    /// The description of `fd`, unless its kind is unknown.
    pub(crate) fn description(&self, fd: i32) -> Option<&Description> {
        Some(&self.descriptions[self.get(fd)?.description]).filter(|it| it.kind != FdKind::Unknown)
    }

    pub(crate) fn description_mut(&mut self, fd: i32) -> Option<&mut Description> {
        let index = self.get(fd)?.description;
        Some(&mut self.descriptions[index]).filter(|it| it.kind != FdKind::Unknown)
    }

    pub(crate) fn kind(&self, fd: i32) -> FdKind {
        self.description(fd).map_or(FdKind::Unknown, |description| description.kind)
    }

    pub(crate) fn is_placeholder(&self, fd: i32) -> bool {
        self.description(fd).is_some_and(|description| description.is_placeholder)
    }

    /// Whether another descriptor has the description of `fd`.
    pub(crate) fn has_copy(&self, fd: i32) -> bool {
        self.description(fd).is_some_and(|description| description.copies > 1)
    }

    /// The numbers of all descriptors that have the description of `fd`.
    pub(crate) fn copies(&self, fd: i32) -> Vec<i32> {
        let description = self.get(fd).map(|it| it.description);
        self.iter().filter(|(_, it)| Some(it.description) == description).map(|(copy, _)| copy).collect()
    }

    /// The entry of the real descriptor `fd`. One that is not in the table is added as unknown.
    pub(crate) fn entry(&mut self, fd: i32) -> Option<&mut Descriptor> {
        if fd >= 0 && self.get(fd).is_none() {
            self.add(fd, FdKind::Unknown, 0);
        }
        self.get_mut(fd)
    }

    /// Gives the free number `fd` a new description. `flags` are those of `open`.
    pub(super) fn add(&mut self, fd: i32, kind: FdKind, flags: i32) {
        let kind = if self.are_exposed && !matches!(kind, FdKind::Simulated(_)) { FdKind::Unknown } else { kind };
        let (offset, status) = (Some(0), flags & !libc::O_CLOEXEC);
        let new = Description { kind, flags: status, offset, is_placeholder: false, copies: 0 };
        let index = self.unused.pop().unwrap_or(self.descriptions.len());
        self.descriptions.splice(index..self.descriptions.len().min(index + 1), [new]);
        self.attach(fd, index, flags & libc::O_CLOEXEC != 0);
    }

    /// Makes the free number `copy` a copy of `fd`, if that is in the table.
    pub(super) fn add_copy(&mut self, fd: i32, copy: i32, closes_on_exec: bool) {
        if let Some(index) = self.get(fd).map(|it| it.description) {
            self.attach(copy, index, closes_on_exec);
        }
    }

    fn attach(&mut self, fd: i32, description: usize, closes_on_exec: bool) {
        self.descriptions[description].copies += 1;
        self.table.resize_with(self.table.len().max(fd as usize + 1), || None);
        self.table[fd as usize] =
            Some(Descriptor { description, closes_on_exec, program: self.running_program, ..Descriptor::default() });
    }

    /// Frees the number `fd`. Returns the kind of its description, if `fd` was the last copy.
    pub(super) fn remove(&mut self, fd: i32) -> Option<FdKind> {
        self.spares.remove(&fd);
        let index = self.table.get_mut(fd as usize)?.take()?.description;
        let description = &mut self.descriptions[index];
        description.copies -= 1;
        self.unused.extend((description.copies == 0).then_some(index));
        (description.copies == 0).then_some(description.kind)
    }

    /// A crash closes `fd`, but its number stays taken by a real descriptor of this `file_type`. Returns the kind of the former
    /// description, if `fd` was its last copy.
    pub(crate) fn kill(&mut self, fd: i32, file_type: libc::mode_t) -> Option<FdKind> {
        let (is_placeholder, flags) = self.description(fd).map_or((false, 0), |it| (it.is_placeholder, it.flags));
        let program = self.get(fd).map_or(0, |it| it.program);
        let kind = self.remove(fd);
        // The real kernel knows the flags of any other descriptor.
        self.add(
            fd,
            if is_placeholder || file_type != libc::S_IFSOCK { FdKind::Dead(file_type) } else { FdKind::Unknown },
            flags,
        );
        self.description_mut(fd).into_iter().for_each(|it| it.is_placeholder = is_placeholder);
        self.get_mut(fd).into_iter().for_each(|it| it.program = program);
        kind
    }

    /// From now on, code that the simulator does not see uses the real descriptor `fd`, and will close it.
    pub(crate) fn give_away(&mut self, fd: i32) {
        self.description_mut(fd).into_iter().for_each(|it| it.kind = FdKind::Unknown);
        self.get_mut(fd).into_iter().for_each(|it| it.program = 0);
    }

    /// Moves the offset of the file `fd` by the `result` of a read or a write.
    pub(crate) fn advance(&mut self, fd: i32, result: isize) {
        if let Some(offset) = self.description_mut(fd).and_then(|it| it.offset.as_mut()) {
            *offset += result.max(0) as u64;
        }
    }

    pub(crate) fn set_offset(&mut self, fd: i32, offset: Option<u64>) {
        self.description_mut(fd).into_iter().for_each(|it| it.offset = offset);
    }

    /// Whether `fd` is open only in the real kernel, as a spare or as their original.
    pub(crate) fn is_reserved(&self, fd: i32) -> bool {
        self.original == Some(fd) || self.spares.contains(&fd)
    }

    /// Forgets all that is known about real descriptions, now and in future.
    pub(crate) fn expose(&mut self) {
        self.are_exposed = true;
        let real = self.descriptions.iter_mut().filter(|it| !matches!(it.kind, FdKind::Simulated(_)));
        real.for_each(|description| description.kind = FdKind::Unknown);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_share_a_description_until_the_last_is_closed() {
        let (mut table, file) = (Descriptors::default(), FdKind::File((1, 2)));
        table.add(3, file, libc::O_RDWR | libc::O_CLOEXEC);
        table.add_copy(3, 7, false);
        table.description_mut(3).unwrap().offset = Some(5);
        assert_eq!(table.description(7).map(|it| (it.offset, it.flags)), Some((Some(5), libc::O_RDWR)));
        assert_eq!([3, 7].map(|fd| table.get(fd).unwrap().closes_on_exec), [true, false]);
        assert!(table.remove(3).is_none() && table.remove(7) == Some(file));
        table.add(3, file, 0);
        assert_eq!((table.descriptions.len(), table.description(3).unwrap().offset), (1, Some(0)));
        table.expose();
        table.add(4, file, 0);
        assert!(table.description(3).is_none() && table.description(4).is_none());
    }
}
