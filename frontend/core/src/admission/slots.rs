//! Slots for tasks that wait for other servers, and so may hold them for long.

use platform_resources::TenantId;

use super::{Admission, Cost, Permit, Tenant};

/// A pool in which a tenant holds at most as many slots as it leaves free. Clones share it.
#[derive(Clone, Debug)]
pub struct Slots(pub(crate) Admission);

impl Slots {
    /// Takes a slot if the tenant may have another. The caller keeps its own queue, and tries again later.
    pub fn try_take(&self, tenant: TenantId) -> Option<Permit> {
        self.0.try_enter(Tenant::with_id(tenant).asks(Cost::ONE))
    }
}

#[cfg(test)]
mod tests {
    use platform_resources::TenantId;
    use runtime::Runtime;

    use super::{Admission, Slots};

    #[tokio::test]
    async fn each_tenant_leaves_half_of_the_free_slots() {
        let slots = Slots(Admission::standalone(15, &Runtime::real()));
        let take_all = |id| Vec::from_iter(std::iter::from_fn(|| slots.try_take(TenantId(id))));
        let mut held = [1, 2, 3, 4, 5, 6].map(take_all);
        assert_eq!(held.each_ref().map(Vec::len), [8, 4, 2, 1, 1, 0]);
        held[0].pop();
        assert_eq!([1, 6].map(|id| take_all(id).len()), [0, 1]);
    }
}
