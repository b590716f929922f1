//! epoll, for simulated objects. The real instance behind it watches all other descriptors.

use super::{ANY, ERR, HUP, Kernel, Object};
use std::collections::{BTreeMap, VecDeque};

const EDGE: u32 = libc::EPOLLET as u32;
const ONCE: u32 = libc::EPOLLONESHOT as u32;

#[derive(Default)]
pub(crate) struct Epoll {
    interests: BTreeMap<i32, Interest>,
    /// The descriptors that have been woken since they were last looked at.
    woken: VecDeque<i32>,
}

struct Interest {
    /// `None` for a real descriptor.
    object: Option<Object>,
    events: u32,
    data: u64,
    is_woken: bool,
    /// Of a real descriptor: events to report that the kernel does not have.
    owed: u32,
}

impl Epoll {
    /// The real descriptors that this epoll watches, each with its events and its data.
    pub(crate) fn real_interests(&self) -> impl Iterator<Item = (i32, u32, u64)> {
        let real = self.interests.iter().filter(|(_, interest)| interest.object.is_none());
        real.map(|(fd, interest)| (*fd, interest.events, interest.data))
    }

    pub(crate) fn watches(&self, fd: i32) -> bool {
        self.interests.contains_key(&fd)
    }

    fn wake(&mut self, fd: i32, events: u32) {
        if let Some(interest) = self.interests.get_mut(&fd).filter(|it| it.events & events != 0 && !it.is_woken) {
            interest.is_woken = true;
            self.woken.push_back(fd);
        }
    }

    fn remove(&mut self, fd: i32) {
        if self.interests.remove(&fd).is_some_and(|interest| interest.is_woken) {
            self.woken.retain(|other| *other != fd);
        }
    }
}

impl Kernel {
    pub(crate) fn add_epoll(&mut self) -> Object {
        self.epolls.push(Epoll::default());
        Object::Epoll(self.epolls.len() - 1)
    }

    pub(super) fn close_epoll(&mut self, epoll: usize) {
        self.epolls[epoll] = Epoll::default();
        self.watchers.retain(|(_, watcher, _)| *watcher != epoll);
    }

    /// Adds or changes an interest in events, with the data to report; or removes it.
    pub(crate) fn set_interest(&mut self, epoll: usize, fd: i32, wanted: Option<(u32, u64)>) {
        let object = self.object(fd);
        self.epolls[epoll].remove(fd);
        let Some((events, data)) = wanted else {
            object.map(|object| self.watchers.remove(&(object, epoll, fd)));
            return;
        };
        let interest = Interest { object, events: events | ERR | HUP, data, is_woken: false, owed: 0 };
        let is_ready = self.reportable(&interest) != 0;
        self.epolls[epoll].interests.insert(fd, interest);
        self.watchers.extend(object.map(|object| (object, epoll, fd)));
        self.epolls[epoll].wake(fd, if is_ready { ANY } else { 0 });
    }

    pub(super) fn unwatch(&mut self, object: Object) {
        for (_, epoll, fd) in self.watchers.extract_if((object, 0, 0)..=(object, usize::MAX, 0), |_| true) {
            self.epolls[epoll].remove(fd);
        }
    }

    pub(super) fn unwatch_real(&mut self, fd: i32) {
        self.epolls.iter_mut().for_each(|epoll| epoll.remove(fd));
    }

    pub(super) fn wake(&mut self, object: Object, events: u32) {
        for (_, epoll, fd) in self.watchers.range((object, 0, 0)..=(object, usize::MAX, 0)) {
            self.epolls[*epoll].wake(*fd, events);
        }
    }

    /// After a read or write that was cut short, tokio waits for a new event.
    pub(crate) fn signal_again(&mut self, fd: i32, events: u32) {
        if let Some(object) = self.object(fd) {
            return self.wake(object, events);
        }
        for epoll in &mut self.epolls {
            epoll.interests.entry(fd).and_modify(|interest| interest.owed |= events);
            epoll.wake(fd, events);
        }
    }

    fn reportable(&self, interest: &Interest) -> u32 {
        interest.object.map_or(interest.owed, |object| self.events(object)) & interest.events
    }

    pub(super) fn has_events(&self, epoll: usize) -> bool {
        let Epoll { interests, woken } = &self.epolls[epoll];
        woken.iter().any(|fd| self.reportable(&interests[fd]) != 0)
    }

    /// Up to `most` events, each with the data of its interest.
    pub(crate) fn take_events(&mut self, epoll: usize, most: usize) -> Vec<(u32, u64)> {
        let (mut found, mut level_triggered) = (Vec::new(), Vec::new());
        while found.len() < most
            && let Some(fd) = self.epolls[epoll].woken.pop_front()
        {
            let events = self.reportable(&self.epolls[epoll].interests[&fd]);
            let Some(interest) = self.epolls[epoll].interests.get_mut(&fd) else { continue };
            (interest.is_woken, interest.owed) = (false, 0);
            if events != 0 {
                found.push((events, interest.data));
                level_triggered.extend((interest.events & (EDGE | ONCE) == 0).then_some(fd));
                interest.events = if interest.events & ONCE == 0 { interest.events } else { 0 };
            }
        }
        for fd in level_triggered {
            self.epolls[epoll].wake(fd, ANY);
        }
        found
    }
}
