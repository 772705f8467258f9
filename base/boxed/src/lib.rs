//! `#[boxed::future]`, which makes an `async fn` compile once, and [`ThreadSafe`], which shortens that compilation.
//!
//! The body of a plain `async fn`, with all that it awaits, is compiled again in each crate that awaits it, at that
//! crate's optimisation level. Behind `dyn Future` it is compiled only where it is defined.
//!
//! `async-trait` does the same for traits only, and `async-recursion` supports neither `'_` nor nested references.

use proc_macro::TokenStream;
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{FnArg, ItemFn, Lifetime, Pat, ReceiverKind, ReturnType, Signature, Type, parse_quote};

/// Makes an `async fn` return `Pin<Box<dyn Future + Send>>`, at the cost of one allocation per call.
#[proc_macro_attribute]
pub fn future(arguments: TokenStream, item: TokenStream) -> TokenStream {
    syn::parse_macro_input!(arguments as syn::parse::Nothing);
    let mut function = syn::parse_macro_input!(item as ItemFn);
    let signature = &mut function.sig;
    if signature.asyncness.take().is_none() || signature.generics.type_params().next().is_some() {
        let message = "expected an `async fn` without type parameters";
        return syn::Error::new(signature.span(), message)
            .into_compile_error()
            .into();
    }
    let borrows = name_lifetimes(signature);
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => quote!(#output),
    };
    let future = quote! {
        ::std::pin::Pin<Box<dyn ::std::future::Future<Output = #output> + Send + 'future>>
    };
    // This type is `future` itself. Its reference implies that the parameters outlive `'future`. Written as a `where`
    // clause, that would turn off rustc's cache of trait proofs, and each function would prove again that the whole
    // application's state is `Send`, which takes longer than all the rest of its compilation.
    signature.output = parse_quote! {
        -> <::std::result::Result<#future, &'future (#(#borrows,)*)> as IntoIterator>::Item
    };
    // As in an `async fn`, the future owns even unused parameters, such as guards, and drops the last one first.
    let parameters = signature
        .inputs
        .iter()
        .rev()
        .filter_map(|input| match input {
            FnArg::Receiver(receiver) => Some(receiver.self_token.to_token_stream()),
            FnArg::Typed(typed) => match &*typed.pat {
                Pat::Ident(binding) => Some(binding.ident.to_token_stream()),
                _ => None,
            },
        });
    let statements = &function.block.stmts;
    // The `return` fixes the type to which the body's own results are coerced.
    let body = quote! {
        Box::pin(async move {
            #(let _ = &#parameters;)*
            if let Some(output) = None::<#output> {
                return output;
            }
            #(#statements)*
        })
    };
    function.block.stmts = vec![syn::Stmt::Expr(syn::Expr::Verbatim(body), None)];
    function.into_token_stream().into()
}

/// Proves once, field by field, that a struct is `Send` and `Sync`.
///
/// Otherwise rustc visits every type below it again for each future and handler that refers to it. It is meant for the
/// few large types that most futures hold.
#[proc_macro_derive(ThreadSafe)]
pub fn thread_safe(item: TokenStream) -> TokenStream {
    let item = syn::parse_macro_input!(item as syn::ItemStruct);
    let (name, fields) = (&item.ident, item.fields.iter().map(|field| &field.ty));
    if !item.generics.params.is_empty() {
        let error = syn::Error::new(name.span(), "expected a struct without parameters");
        return error.into_compile_error().into();
    }
    // The implementations are sound, because the constant compiles only if the automatic ones would apply.
    quote! {
        const _: () = {
            const fn assert_thread_safe<T: Send + Sync>() {}
            #(assert_thread_safe::<#fields>();)*
        };
        unsafe impl Send for #name {}
        unsafe impl Sync for #name {}
    }
    .into()
}

/// Declares the elided lifetimes and `'future`. Returns the types that must outlive the future.
fn name_lifetimes(signature: &mut Signature) -> Vec<Type> {
    let mut lifetimes = Lifetimes::default();
    for input in &mut signature.inputs {
        lifetimes.visit_fn_arg_mut(input);
    }
    lifetimes.is_in_output = true;
    lifetimes.visit_return_type_mut(&mut signature.output);
    let has_receiver = signature.receiver().is_some();
    let generics = &mut signature.generics;
    for lifetime in &lifetimes.elided {
        generics.params.push(parse_quote!(#lifetime));
    }
    generics.params.push(parse_quote!('future));
    let all = lifetimes.elided.iter().chain(&lifetimes.named);
    let borrows = all.map(|lifetime| parse_quote!(&#lifetime ()));
    borrows
        .chain(has_receiver.then(|| parse_quote!(Self)))
        .collect()
}

/// Collects the lifetimes of parameters, and names the elided ones.
#[derive(Default)]
struct Lifetimes {
    elided: Vec<Lifetime>,
    named: Vec<Lifetime>,
    /// The first lifetime of the parameters, which is the one that the return type may elide.
    first: Option<Lifetime>,
    is_in_output: bool,
}

impl VisitMut for Lifetimes {
    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if self.is_in_output {
            if let Some(first) = self.first.as_ref().filter(|_| lifetime.ident == "_") {
                lifetime.clone_from(first);
            }
            return;
        }
        if lifetime.ident == "_" {
            let name = format!("'elided{}", self.elided.len());
            *lifetime = Lifetime::new(&name, proc_macro::Span::call_site().into());
            self.elided.push(lifetime.clone());
        } else if lifetime.ident != "static" {
            self.named.push(lifetime.clone());
        }
        self.first.get_or_insert_with(|| lifetime.clone());
    }

    fn visit_receiver_mut(&mut self, receiver: &mut syn::Receiver) {
        if let ReceiverKind::Reference(_, lifetime, _) = &mut receiver.kind {
            lifetime.get_or_insert_with(|| parse_quote!('_));
        }
        visit_mut::visit_receiver_mut(self, receiver);
    }

    fn visit_type_reference_mut(&mut self, reference: &mut syn::TypeReference) {
        reference.lifetime.get_or_insert_with(|| parse_quote!('_));
        visit_mut::visit_type_reference_mut(self, reference);
    }

    // In `fn(&T)` and `Fn(&T)`, an elided lifetime belongs to that function.
    fn visit_type_fn_ptr_mut(&mut self, _: &mut syn::TypeFnPtr) {}

    fn visit_parenthesized_generic_arguments_mut(
        &mut self,
        _: &mut syn::ParenthesizedGenericArguments,
    ) {
    }
}
