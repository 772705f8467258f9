use git_id::ObjectId;

use super::Objects;

impl Objects {
    /// Returns the sorted ids of the packed objects that begin with these hexadecimal digits.
    pub fn packed_with_prefix(&self, digits: &str) -> Vec<ObjectId> {
        let length = self.hash().len_hex();
        let first = format!("{digits:0<length$}").parse::<ObjectId>();
        let last = format!("{digits:f<length$}").parse::<ObjectId>();
        let (Ok(first), Ok(last), true) = (first, last, digits.len() <= length) else {
            return Vec::new();
        };
        let mut found = Vec::new();
        for pack in self.pack_list() {
            let (mut low, mut high) = (0, pack.count());
            while low < high {
                let middle = low + (high - low) / 2;
                match pack.id_bytes(middle) < first.as_bytes() {
                    true => low = middle + 1,
                    false => high = middle,
                }
            }
            let ids = (low..pack.count()).map(|position| pack.id(position));
            found.extend(ids.take_while(|id| *id <= last));
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}
