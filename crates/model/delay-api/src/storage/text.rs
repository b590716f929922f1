//! Shows a stored value as a derived `Debug` would, like the messages beside it in a report. Stored types only have to be `Serialize`.

use serde::ser::{self, Serialize};
use std::fmt::Error;

/// None if the value's `Serialize` fails.
pub(super) fn like_debug<T: Serialize + ?Sized>(value: &T) -> Option<String> {
    value.serialize(Text).ok()
}

struct Text;

/// A value with parts.
struct Parts {
    name: &'static str,
    brackets: [&'static str; 2],
    texts: Vec<String>,
}

const ROUND: [&str; 2] = ["(", ")"];
const FIELDS: [&str; 2] = [" { ", " }"];

impl Parts {
    fn new(name: &'static str, brackets: [&'static str; 2]) -> Self {
        Self { name, brackets, texts: Vec::new() }
    }

    fn push<T: Serialize + ?Sized>(&mut self, label: &str, value: &T) -> Result<(), Error> {
        self.texts.push(format!("{label}{}", value.serialize(Text)?));
        Ok(())
    }

    fn text(self) -> String {
        let Self { name, brackets: [open, close], texts } = self;
        if texts.is_empty() && !name.is_empty() {
            name.to_owned()
        } else {
            format!("{name}{open}{}{close}", texts.join(", "))
        }
    }
}

macro_rules! by_debug {
    ($($method:ident $type:ty),*) => {$(
        fn $method(self, value: $type) -> Result<String, Error> {
            Ok(format!("{value:?}"))
        }
    )*};
}

impl ser::Serializer for Text {
    type Ok = String;
    type Error = Error;
    type SerializeSeq = Parts;
    type SerializeTuple = Parts;
    type SerializeTupleStruct = Parts;
    type SerializeTupleVariant = Parts;
    type SerializeMap = Parts;
    type SerializeStruct = Parts;
    type SerializeStructVariant = Parts;

    by_debug!(serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64, serialize_i128 i128);
    by_debug!(serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64, serialize_u128 u128);
    by_debug!(serialize_f32 f32, serialize_f64 f64, serialize_bool bool);
    by_debug!(serialize_char char, serialize_str &str, serialize_bytes &[u8]);

    fn serialize_none(self) -> Result<String, Error> {
        self.serialize_unit_struct("None")
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<String, Error> {
        self.serialize_newtype_struct("Some", value)
    }

    fn serialize_unit(self) -> Result<String, Error> {
        self.serialize_unit_struct("()")
    }

    fn serialize_unit_struct(self, name: &'static str) -> Result<String, Error> {
        Ok(name.to_owned())
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<String, Error> {
        self.serialize_unit_struct(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, value: &T) -> Result<String, Error> {
        Ok(format!("{name}({})", value.serialize(self)?))
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<String, Error> {
        self.serialize_newtype_struct(variant, value)
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Parts, Error> {
        Ok(Parts::new("", ["[", "]"]))
    }

    fn serialize_tuple(self, _: usize) -> Result<Parts, Error> {
        Ok(Parts::new("", ROUND))
    }

    fn serialize_tuple_struct(self, name: &'static str, _: usize) -> Result<Parts, Error> {
        Ok(Parts::new(name, ROUND))
    }

    fn serialize_tuple_variant(self, _: &'static str, _: u32, variant: &'static str, _: usize) -> Result<Parts, Error> {
        Ok(Parts::new(variant, ROUND))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Parts, Error> {
        Ok(Parts::new("", ["{", "}"]))
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Parts, Error> {
        Ok(Parts::new(name, FIELDS))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Parts, Error> {
        Ok(Parts::new(variant, FIELDS))
    }
}

/// Implements the traits whose one method adds a part, with or without the name of a field.
macro_rules! parts {
    ($($trait:ident $method:ident($($field:ident)?)),*) => {$(
        impl ser::$trait for Parts {
            type Ok = String;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($field: &'static str,)? value: &T) -> Result<(), Error> {
                self.push(&[$($field, ": ",)? ""].concat(), value)
            }

            fn end(self) -> Result<String, Error> {
                Ok(self.text())
            }
        }
    )*};
}

parts!(SerializeSeq serialize_element(), SerializeTuple serialize_element());
parts!(SerializeTupleStruct serialize_field(), SerializeTupleVariant serialize_field());
parts!(SerializeStruct serialize_field(key), SerializeStructVariant serialize_field(key));

impl ser::SerializeMap for Parts {
    type Ok = String;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.push("", key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        let key = self.texts.pop().ok_or(Error)?;
        self.push(&(key + ": "), value)
    }

    fn end(self) -> Result<String, Error> {
        Ok(self.text())
    }
}
