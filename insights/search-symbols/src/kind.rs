//! The kinds of definitions.

/// The kind of a definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SymbolKind {
    /// A function outside a type.
    Function,
    /// A function of a type or an object.
    Method,
    /// A constructor that is declared as such.
    Constructor,
    /// A class or a record.
    Class,
    /// A struct or a union.
    Struct,
    /// An enumeration.
    Enum,
    /// A member of an enumeration.
    Variant,
    /// An interface, or an annotation type in Java.
    Interface,
    /// A trait.
    Trait,
    /// An `impl` block in Rust. It defines no name, so only outlines have it.
    Implementation,
    /// A type alias, or another named type.
    Type,
    /// A constant.
    Constant,
    /// A variable.
    Variable,
    /// A module or a namespace.
    Module,
    /// A macro.
    Macro,
    /// A field.
    Field,
    /// A property or an event.
    Property,
}

impl SymbolKind {
    /// All kinds.
    pub const ALL: [Self; 17] = [
        Self::Function,
        Self::Method,
        Self::Constructor,
        Self::Class,
        Self::Struct,
        Self::Enum,
        Self::Variant,
        Self::Interface,
        Self::Trait,
        Self::Implementation,
        Self::Type,
        Self::Constant,
        Self::Variable,
        Self::Module,
        Self::Macro,
        Self::Field,
        Self::Property,
    ];

    /// Returns the name in lower case. It may be stored, so it never changes.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Function => "function",
            Self::Method => "method",
            Self::Constructor => "constructor",
            Self::Class => "class",
            Self::Struct => "struct",
            Self::Enum => "enum",
            Self::Variant => "variant",
            Self::Interface => "interface",
            Self::Trait => "trait",
            Self::Implementation => "impl",
            Self::Type => "type",
            Self::Constant => "constant",
            Self::Variable => "variable",
            Self::Module => "module",
            Self::Macro => "macro",
            Self::Field => "field",
            Self::Property => "property",
        }
    }

    /// Returns the kind that has this name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == name)
    }
}
