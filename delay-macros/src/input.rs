//! `#[derive(Input)]`, which lets a type be a symbolic input. The choice of variant is an input, and so is each of its fields.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote, quote_spanned};
use syn::{Data, DeriveInput, Error, Fields, Path, Result, parse_quote, spanned::Spanned};

pub(crate) fn derive(item: TokenStream) -> Result<TokenStream> {
    let DeriveInput { attrs, ident, mut generics, data, .. } = syn::parse2(item)?;
    let mut facade: Path = parse_quote!(::delay);
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("input")) {
        attribute.parse_nested_meta(|meta| {
            if !meta.path.is_ident("crate") {
                return Err(meta.error("the only key is `crate`"));
            }
            facade = meta.value()?.parse()?;
            Ok(())
        })?;
    }
    let room = quote!(#facade::symbolic);
    let value = match &data {
        Data::Struct(data) => built(&quote!(Self), &data.fields, &room),
        Data::Enum(data) if !data.variants.is_empty() => {
            let labels = data.variants.iter().map(|variant| variant.ident.to_string());
            let arms = data.variants.iter().enumerate().map(|(index, syn::Variant { ident, fields, .. })| {
                let value = built(&quote!(Self::#ident), fields, &room);
                quote!(#index => #value,)
            });
            quote!(match #room::variant(name, &[#(#labels),*]) { #(#arms)* _ => ::core::unreachable!() })
        }
        _ => return Err(Error::new(ident.span(), "an input is a struct, or an enum with at least one variant")),
    };
    for parameter in generics.type_params_mut() {
        parameter.bounds.push(parse_quote!(#room::Input));
    }
    let (parameters, arguments, bounds) = generics.split_for_impl();
    Ok(quote! {
        #[automatically_derived]
        impl #parameters #room::Input for #ident #arguments #bounds {
            fn input(name: &str) -> Self {
                let _ = name;
                #value
            }
        }
    })
}

fn built(path: &TokenStream, fields: &Fields, room: &TokenStream) -> TokenStream {
    let fields = fields.members().zip(fields).map(|(member, field)| {
        let (suffix, ty) = (member.to_token_stream().to_string(), &field.ty);
        let make = quote_spanned!(ty.span()=> <#ty as #room::Input>::input);
        quote!(#member: #make(&::std::format!("{}.{}", name, #suffix)))
    });
    quote!(#path { #(#fields),* })
}
