//! No script runs without a test.

use delay_formats::site::Site;
use std::marker::PhantomData;

pub(super) struct Script<M>(PhantomData<fn(M)>);

impl<M> Script<M> {
    pub(super) fn drop_once(_site: Site) -> Self {
        Self(PhantomData)
    }

    pub(super) fn hold_until(_condition: impl Future<Output = ()>, _site: Site) -> Self {
        Self(PhantomData)
    }
}
