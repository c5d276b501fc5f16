//! The Rust code of a program in the core language, for analyses on which the correctness of no plan depends.
//!
//! Rates and advice keep their own abstract values, but share this reading of the syntax. Aliases, imports, `Self` and local functions
//! therefore mean the same to all of them. Unlike [`Subset`](crate::Subset), it accepts all of Rust, and approximates where it must.

use crate::items::Items;
use crate::lower::{Lowering, name};
use crate::names::Resolved;
pub use crate::syntax::{Arm, Expr, Function, Pattern, Statement};
use crate::types::{Container, Type};
use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::rc::Rc;
use suki_ir::{Closure, Program, Ty};

/// The functions, types and closures of one program.
#[derive(Default)]
pub struct Code {
    items: Items,
    functions: FxHashMap<String, Vec<(String, Function)>>,
    closures: RefCell<FxHashMap<String, Option<Rc<Function>>>>,
}

impl Code {
    /// Reads the items of `program`.
    pub fn of(program: &Program) -> Self {
        let files = suki_ir::check::parsed_items(program);
        let all = Vec::from_iter(files.iter().flatten().flat_map(|file| &file.items));
        let mut code = Code { items: Items::approximate(&all), ..Code::default() };
        for item in all {
            match item {
                syn::Item::Fn(function) => code.add(None, &function.sig, &function.block),
                syn::Item::Impl(block) => block.items.iter().for_each(|item| {
                    if let syn::ImplItem::Fn(method) = item {
                        code.add(Some(block), &method.sig, &method.block);
                    }
                }),
                _ => {}
            }
        }
        code
    }

    fn add(&mut self, block: Option<&syn::ItemImpl>, signature: &syn::Signature, body: &syn::Block) {
        let owner = block.map(|block| Lowering::new(&self.items, None).ty(&block.self_ty).peeled().to_string());
        let generics = block.map(|block| block.generics.clone()).unwrap_or_default();
        let function = Lowering::new(&self.items, owner.clone()).of_function(&generics, signature, body).approximate();
        self.functions.entry(name(&signature.ident)).or_default().push((owner.unwrap_or_default(), function));
    }

    /// Returns a closure in the core language, or `None` if it is no Rust.
    pub fn closure(&self, closure: &Closure) -> Option<Rc<Function>> {
        let lower = || Some(Rc::new(Lowering::new(&self.items, None).of_closure(&*closure.parsed()?).approximate()));
        self.closures.borrow_mut().entry(closure.text().into()).or_insert_with(lower).clone()
    }

    /// Lists the functions called `name`, each after the type of its `impl`. That is empty for a free function.
    pub fn functions(&self, name: &str) -> &[(String, Function)] {
        self.functions.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the type that owns the item at `path`, and the name of the item. The first is empty if no type owns it.
    pub fn resolve(&self, path: &[String]) -> (String, String) {
        let full = match self.items.names.resolve(path) {
            Resolved::Own(name) if self.items.aliases.contains_key(&name) => {
                Lowering::new(&self.items, None).ty(&self.items.aliases[&name]).to_string()
            }
            Resolved::Own(path) | Resolved::Std(path) => path,
            Resolved::Other => path.join("::"),
        };
        // An alias is expanded with its type arguments.
        let mut names = full.rsplit("::").map(|name| name.split('<').next().unwrap_or_default().to_string());
        let (name, owner) = (names.next().unwrap_or_default(), names.next().unwrap_or_default());
        let is_type = owner.starts_with(char::is_uppercase) || Type::standard(&owner, Vec::new()).is_scalar();
        (if is_type { owner } else { String::new() }, name)
    }

    /// Lists the constructors of a type of the program with their fields: the name of a struct, or each `Enum::Variant`.
    pub fn constructors(&self, ty: &str) -> &[(String, Vec<(String, Type)>)] {
        self.items.data.get(ty).map_or(&[], |data| &data.constructors)
    }

    /// Converts the inferred type of a stream.
    pub fn ty(&self, ty: &Ty) -> Type {
        self.items.inferred(ty)
    }
}

/// Returns the type of the subset that behaves most like the type `name` of the standard library or the runtime.
pub(crate) fn similar_type(name: &str, mut arguments: Vec<Type>) -> Type {
    let mut argument = |at: usize| arguments.get_mut(at).map_or(Type::Infer, |ty| std::mem::replace(ty, Type::Infer));
    match name.rsplit("::").next().unwrap_or_default() {
        "Result" => Type::of(Container::Result, argument(0)),
        "SequenceMap" => Type::Std(Container::BTreeMap, vec![argument(1), argument(0)]),
        "Rc" | "Arc" => argument(0).reference(),
        "BinaryHeap" => Type::Own("BinaryHeap".into()),
        name => Type::standard(name, arguments),
    }
}
