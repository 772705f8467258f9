//! Passes a generic function's value through code that is compiled only once.

use std::any::Any;

/// A value without its type.
#[derive(Debug)]
pub struct AnyValue(Box<dyn Any + Send>);

impl AnyValue {
    /// Erases the type of a value.
    pub fn new<T: Send + 'static>(value: T) -> Self {
        Self(Box::new(value))
    }

    /// Erases the type of a result's value.
    pub fn erase<T: Send + 'static, E>(result: Result<T, E>) -> Result<Self, E> {
        match result {
            Ok(value) => Ok(Self::new(value)),
            Err(error) => Err(error),
        }
    }

    /// Gives a result's value its type again.
    ///
    /// # Panics
    /// If the value had another type.
    pub fn restore<T: 'static, E>(result: Result<Self, E>) -> Result<T, E> {
        match result?.0.downcast() {
            Ok(value) => Ok(*value),
            Err(_) => panic!("a value was restored to another type than it had"),
        }
    }
}
