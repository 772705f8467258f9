//! Statement parameters, and macros for column types.

use std::sync::Arc;

use runtime::{Random, Timestamp};
use storage_node_api::metadata::Value;

/// Bits of a random id: the largest integers that JavaScript represents exactly.
const ID_BITS: u32 = 53;

/// A type that can be a statement parameter.
pub trait ToValue {
    /// Converts to a column value.
    fn to_value(&self) -> Value;
}

/// Builds a [`Statement`](crate::Statement) from SQL text with `$1`, `$2` … and its parameters, which
/// are borrowed and implement [`ToValue`].
#[macro_export]
macro_rules! sql {
    ($sql:expr $(, $param:expr)* $(,)?) => {
        $crate::Statement::new($sql, [$($crate::ToValue::to_value(&$param)),*])
    };
}

/// Defines an id type stored in a `BIGINT` column. The calling crate must depend on `serde`.
#[macro_export]
macro_rules! id_type {
    ($(#[$meta:meta])* $vis:vis struct $name:ident;) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(::serde::Serialize, ::serde::Deserialize)]
        #[serde(transparent)]
        $vis struct $name($vis i64);

        impl ::std::fmt::Display for $name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                write!(f, "{}", self.0)
            }
        }

        impl $crate::ToValue for $name {
            fn to_value(&self) -> $crate::Value {
                $crate::Value::Integer(self.0)
            }
        }

        impl From<$name> for $crate::Value {
            fn from(id: $name) -> Self {
                Self::Integer(id.0)
            }
        }
    };
}

/// Defines an enum stored in a `TEXT` column: `enum State { Active = "active", … }`. The calling crate
/// must depend on `serde`.
#[macro_export]
macro_rules! text_enum {
    ($(#[$meta:meta])* $vis:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident = $text:literal),+ $(,)?
    }) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, ::serde::Serialize, ::serde::Deserialize)]
        $(#[$meta])*
        $vis enum $name {
            $($(#[$variant_meta])* #[serde(rename = $text)] $variant),+
        }

        impl $name {
            /// Returns the stored text.
            $vis fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $text),+
                }
            }
        }

        impl $crate::ToValue for $name {
            fn to_value(&self) -> $crate::Value {
                self.as_str().into()
            }
        }
    };
}

macro_rules! to_value {
    ($($type:ty => |$value:ident| $convert:expr),* $(,)?) => {
        $(impl ToValue for $type {
            fn to_value(&self) -> Value {
                let $value = self;
                $convert
            }
        })*
    };
}

to_value! {
    Value => |v| v.clone(),
    bool => |v| Value::Integer((*v).into()),
    u16 => |v| Value::Integer((*v).into()),
    i32 => |v| Value::Integer((*v).into()),
    u32 => |v| Value::Integer((*v).into()),
    i64 => |v| Value::Integer(*v),
    // Columns are signed: larger values saturate.
    u64 => |v| Value::Integer(i64::try_from(*v).unwrap_or(i64::MAX)),
    usize => |v| Value::Integer(i64::try_from(*v).unwrap_or(i64::MAX)),
    Timestamp => |v| v.millis().to_value(),
    str => |v| Value::Text(v.to_owned()),
    String => |v| Value::Text(v.clone()),
    Arc<str> => |v| Value::Text(v.to_string()),
    [u8] => |v| Value::Blob(v.to_vec()),
    Vec<u8> => |v| Value::Blob(v.clone()),
}

impl<T: ToValue + ?Sized> ToValue for &T {
    fn to_value(&self) -> Value {
        (**self).to_value()
    }
}

impl<T: ToValue> ToValue for Option<T> {
    fn to_value(&self) -> Value {
        self.as_ref().map_or(Value::Null, ToValue::to_value)
    }
}

/// Converts a timestamp to a parameter: milliseconds since the Unix epoch.
pub fn time(time: Timestamp) -> Value {
    time.to_value()
}

/// Generates a random, positive id of at most 53 bits.
pub fn random_id(random: &dyn Random) -> i64 {
    loop {
        let id = random.u64() >> (u64::BITS - ID_BITS);
        if let Ok(id) = i64::try_from(id)
            && id > 0
        {
            return id;
        }
    }
}
