//! Tells a report what a crash or a failed sync has left on the disk.

use super::{Call, Inode, crash::Crash};
use crate::{
    scheduler::Scheduler,
    wire::{Kind, Site},
};
use std::{collections::BTreeSet, mem};

/// What has become of the changes of one call.
struct Fate<'a> {
    call: &'a Call,
    /// The file or directory whose sync would have saved the changes.
    inode: Inode,
    sectors: usize,
    lost_sectors: usize,
    /// The changes of a name or of the length.
    metadata: usize,
    lost_metadata: usize,
}

impl Fate<'_> {
    fn is_kept(&self) -> bool {
        self.lost_sectors + self.lost_metadata == 0
    }
}

impl Crash {
    /// The fates of the calls, oldest first. A change counts as kept if later changes of all its cells are kept.
    fn fates(&self, lost: &[bool]) -> Vec<Fate<'_>> {
        let (mut fates, mut kept) = (Vec::<Fate<'_>>::new(), BTreeSet::new());
        for (change, is_lost) in self.changes.iter().zip(lost).rev() {
            kept.extend(change.cells().filter(|_| !is_lost));
            let is_lost = usize::from(change.cells().any(|cell| !kept.contains(cell)));
            let call = &*change.call;
            let inode = change.edits[change.edits.len() - 1].cell.inode();
            let new = Fate { call, inode, sectors: 0, lost_sectors: 0, metadata: 0, lost_metadata: 0 };
            let mut fate = fates.pop_if(|last| std::ptr::eq(last.call, call)).unwrap_or(new);
            if change.is_sector() {
                (fate.sectors, fate.lost_sectors) = (fate.sectors + 1, fate.lost_sectors + is_lost);
            } else {
                (fate.metadata, fate.lost_metadata) = (fate.metadata + 1, fate.lost_metadata + is_lost);
            }
            fates.push(fate);
        }
        fates.reverse();
        fates
    }

    /// Notes the changes that are `lost`, and the later ones that are kept. If none is lost, notes all.
    pub(crate) fn narrate_changes(&self, scheduler: &mut Scheduler, lost: &[bool]) {
        let fates = if scheduler.limits.is_narrated { self.fates(lost) } else { Vec::new() };
        for fate in &fates[fates.iter().position(|fate| !fate.is_kept()).unwrap_or(0)..] {
            let Fate { call, sectors, lost_sectors, metadata, lost_metadata, .. } = *fate;
            let part = match (lost_sectors, lost_metadata) {
                lost if fate.is_kept() || lost == (sectors, metadata) => String::new(),
                (0, _) => "the new length from ".to_owned(),
                (_, 0) if lost_sectors == sectors => "the data of ".to_owned(),
                (_, 0) => format!("{lost_sectors} of {sectors} sectors of "),
                _ => format!("the new length and {lost_sectors} of {sectors} sectors of "),
            };
            let stack = mem::replace(&mut scheduler.me().origin.stack, call.stack);
            if let Some(timeline) = scheduler.timeline().filter(|_| !fate.is_kept()) {
                timeline.lose(call.host, call.activity, &(part.clone() + &call.text)).site = call.site;
            }
            scheduler.note(if fate.is_kept() { Kind::Kept } else { Kind::Lost }, call.site, 0, part + &call.text);
            scheduler.me().origin.stack = stack;
        }
    }

    /// Notes the changes of a crash, and then why they could be lost. `is_syncing` says whose sync the crash has interrupted.
    pub(crate) fn narrate_state(&self, scheduler: &mut Scheduler, lost: &[bool], is_syncing: impl Fn(Inode) -> bool) {
        if !scheduler.limits.is_narrated {
            return;
        }
        self.narrate_changes(scheduler, lost);
        let (mut note, mut unsynced) = (|text| scheduler.note(Kind::Disk, Site::default(), 0, text), BTreeSet::new());
        for Fate { call, inode, .. } in self.fates(lost).iter().filter(|it| !it.is_kept() && unsynced.insert(it.inode))
        {
            note(if is_syncing(*inode) {
                format!("the crash came during the sync of {}, so no part of its changes was safe yet", call.target)
            } else {
                format!("missing: a sync of {}", call.target)
            });
        }
        if unsynced.is_empty() {
            scheduler.note(Kind::Intact, Site::default(), 0, String::new());
        }
    }
}
