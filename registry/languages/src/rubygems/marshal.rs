//! A writer of Ruby's Marshal format 4.8, for the few types that RubyGems' indexes use.

/// A document under construction. A container is followed by as many values as it announces.
pub(super) struct Marshal {
    bytes: Vec<u8>,
    symbols: Vec<&'static str>,
}

impl Marshal {
    pub(super) fn new() -> Self {
        Self {
            bytes: vec![4, 8],
            symbols: Vec::new(),
        }
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    fn tag(&mut self, tag: u8) -> &mut Self {
        self.bytes.push(tag);
        self
    }

    /// Writes a number below 2^30.
    fn length(&mut self, number: usize) -> &mut Self {
        match number {
            0 => self.bytes.push(0),
            1..123 => self.bytes.push(number as u8 + 5),
            _ => {
                let count = number.ilog2() as usize / 8 + 1;
                self.bytes.push(count as u8);
                self.bytes.extend(&number.to_le_bytes()[..count]);
            }
        }
        self
    }

    fn counted(&mut self, bytes: &[u8]) -> &mut Self {
        self.length(bytes.len()).bytes.extend(bytes);
        self
    }

    pub(super) fn nil(&mut self) -> &mut Self {
        self.tag(b'0')
    }

    pub(super) fn boolean(&mut self, value: bool) -> &mut Self {
        self.tag(if value { b'T' } else { b'F' })
    }

    pub(super) fn integer(&mut self, number: usize) -> &mut Self {
        self.tag(b'i').length(number)
    }

    pub(super) fn symbol(&mut self, name: &'static str) -> &mut Self {
        if let Some(index) = self.symbols.iter().position(|known| *known == name) {
            return self.tag(b';').length(index);
        }
        self.symbols.push(name);
        self.tag(b':').counted(name.as_bytes())
    }

    /// Writes a string whose encoding is UTF-8.
    pub(super) fn string(&mut self, text: &str) -> &mut Self {
        self.tag(b'I').tag(b'"').counted(text.as_bytes());
        self.length(1).symbol("E").boolean(true)
    }

    /// Writes a string, or `nil` for an empty one.
    pub(super) fn optional(&mut self, text: &str) -> &mut Self {
        match text {
            "" => self.nil(),
            _ => self.string(text),
        }
    }

    pub(super) fn array(&mut self, items: usize) -> &mut Self {
        self.tag(b'[').length(items)
    }

    pub(super) fn strings(&mut self, texts: &[String]) -> &mut Self {
        (texts.iter()).fold(self.array(texts.len()), |out, text| out.string(text))
    }

    /// Starts a hash, whose keys and values alternate.
    pub(super) fn hash(&mut self, pairs: usize) -> &mut Self {
        self.tag(b'{').length(pairs)
    }

    /// Starts an object, whose instance variables' symbols and values alternate.
    pub(super) fn object(&mut self, class: &'static str, variables: usize) -> &mut Self {
        self.tag(b'o').symbol(class).length(variables)
    }

    /// Starts an object whose `marshal_load` takes an array of the next value.
    pub(super) fn wrapper(&mut self, class: &'static str) -> &mut Self {
        self.tag(b'U').symbol(class).array(1)
    }

    /// Writes an object whose class's `_load` takes another document.
    pub(super) fn nested(&mut self, class: &'static str, document: &Self) -> &mut Self {
        self.tag(b'u').symbol(class).counted(&document.bytes)
    }
}
