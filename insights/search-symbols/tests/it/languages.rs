use search_symbols::{SymbolKind, Symbols, definitions};

use crate::listed;

#[test]
fn rust_has_items_members_and_items_in_macros() {
    let text = "use std::fmt;
const LIMIT: u32 = 1;
pub struct Tank<T> { level: T }
enum Stage { First, Second { mass: u32 } }
trait Burn { type Fuel; fn burn(&self); }
impl<T> fmt::Debug for Tank<T> { fn fmt(&self) { let x = 1; fn inner() {} } }
type Id = u64;
macro_rules! fire { () => {} }
mod parts { pub fn r#match() {} }
thread_local! { static SEED: &'static Seed = &S; }
cfg_rt! { pub const fn spawn() -> *const Task { todo() } }
";
    assert_eq!(
        listed("a.rs", text),
        "constant LIMIT, struct Tank, field Tank.level, enum Stage, variant Stage.First, \
         variant Stage.Second, field Second.mass, trait Burn, type Burn.Fuel, method Burn.burn, \
         method Tank.fmt, function fmt.inner, type Id, macro fire, module parts, \
         function parts.match, constant SEED, function spawn"
    );
    let symbols = Symbols::parse("a.rs", text).unwrap();
    let at_line = symbols.outline().iter().filter(|it| it.line == 6);
    let entries: Vec<_> = at_line
        .map(|it| (it.name.as_str(), it.depth, it.is_local))
        .collect();
    assert_eq!(
        entries,
        [
            ("fmt::Debug for Tank<T>", 0, false),
            ("fmt", 1, false),
            ("inner", 2, true)
        ]
    );
}

#[test]
fn python_has_attributes_properties_and_conditional_definitions() {
    let text = "import os
LIMIT = 1
left, right = 1, 2
type Pair[T] = tuple[T, T]
class Tank(Base):
    level: int = 0
    def __init__(self):
        local = self.level = 1
        if local:
            self.name = ''
    @property
    def is_full(self): ...
    @staticmethod
    async def make():
        def inner(): ...
try:
    import fast
except ImportError:
    def slow(): ...
";
    assert_eq!(
        listed("a.py", text),
        "constant LIMIT, variable left, variable right, type Pair, class Tank, field Tank.level, \
         method Tank.__init__, field Tank.name, property Tank.is_full, method Tank.make, \
         function make.inner, function slow"
    );
}

#[test]
fn javascript_has_functions_in_variables_objects_and_old_modules() {
    let text = "const fs = require('fs');
export const LIMIT = 1;
export const launch = async () => { const local = 1; const onClick = () => <b/>; };
export default class Tank { #level = 0; constructor() { this.name = ''; } fill() {} drain = () => {}; }
let api = { get() {}, put: function () {}, size: 1 };
(function () { function hidden() {} })();
Tank.prototype.empty = function () {};
exports.count = function* () {};
module.exports = { run() {} };
";
    assert_eq!(
        listed("a.jsx", text),
        "constant LIMIT, function launch, function launch.onClick, class Tank, field Tank.level, \
         constructor Tank.constructor, field Tank.name, method Tank.fill, method Tank.drain, \
         variable api, method api.get, method api.put, function hidden, method Tank.empty, \
         function count, method run"
    );
}

#[test]
fn typescript_has_types_namespaces_and_declarations() {
    let text = "export interface Engine { thrust: number; start(): void }
export type Options = { dry: boolean };
enum Stage { First, Second = 2 }
export abstract class Tank { level = 0; constructor(private size: number, other: number) {} abstract fill(): void; }
namespace Parts { export function bolt() {} }
declare function ignite(): void;
declare module 'fuel' { const GRADE: number; }
";
    for path in ["a.ts", "a.TSX"] {
        assert_eq!(
            listed(path, text),
            "interface Engine, property Engine.thrust, method Engine.start, type Options, \
             property Options.dry, enum Stage, variant Stage.First, variant Stage.Second, \
             class Tank, field Tank.level, constructor Tank.constructor, field Tank.size, \
             method Tank.fill, module Parts, function Parts.bolt, function ignite, module fuel, \
             constant fuel.GRADE"
        );
    }
}

#[test]
fn go_methods_belong_to_their_receivers() {
    let text = "package rocket
const ( First = iota; Second )
var ( left, right int; _ Engine = nil )
type Tank[T any] struct { Base; level, size T }
type Engine interface { Start() error }
type ID uint64
type Name = string
func (t *Tank[T]) Fill() { var local int }
func Launch() {}
";
    assert_eq!(
        listed("a.go", text),
        "constant First, constant Second, variable left, variable right, struct Tank, \
         field Tank.level, field Tank.size, interface Engine, method Engine.Start, type ID, \
         type Name, method Tank.Fill, function Launch"
    );
}

#[test]
fn java_has_nested_types_records_and_enums() {
    let text = "package rocket;
public class Tank {
    static final int LIMIT = 1;
    private int level, size;
    Tank(int size) {}
    @Override public void fill() { int local; }
    enum Stage { FIRST, SECOND; int mass() { return 1; } }
}
interface Engine { int THRUST = 1; void start(); }
record Point(int x) {}
@interface Tested { String by(); }
";
    assert_eq!(
        listed("A.java", text),
        "class Tank, constant Tank.LIMIT, field Tank.level, field Tank.size, constructor Tank.Tank, \
         method Tank.fill, enum Tank.Stage, variant Stage.FIRST, variant Stage.SECOND, \
         method Stage.mass, interface Engine, constant Engine.THRUST, method Engine.start, \
         class Point, field Point.x, interface Tested, method Tested.by"
    );
}

#[test]
fn csharp_has_properties_events_and_conditional_members() {
    let text = "namespace Rocket {
public class Tank {
    const int Limit = 1;
    int level;
    public int Size { get; set; }
    public event Handler Filled;
    public Tank() {}
#if DEBUG
    void Dump() { int local; }
#endif
}
struct Mass {}
interface IEngine { void Start(); }
enum Stage { First }
record Point(int X);
delegate void Handler();
}
";
    assert_eq!(
        listed("A.cs", text),
        "module Rocket, class Rocket.Tank, constant Tank.Limit, field Tank.level, \
         property Tank.Size, property Tank.Filled, constructor Tank.Tank, method Tank.Dump, \
         struct Rocket.Mass, interface Rocket.IEngine, method IEngine.Start, enum Rocket.Stage, \
         variant Stage.First, class Rocket.Point, property Point.X, type Rocket.Handler"
    );
    assert_eq!(
        listed("B.cs", "namespace A.B;\nclass C {}\n"),
        "module A.B, class C"
    );
}

#[test]
fn php_has_promoted_properties_and_guarded_functions() {
    let text = "<h1>Rocket</h1><?php
namespace Rocket;
define('GRAVITY', 9.8);
class Tank {
    const LIMIT = 1;
    private int $level = 0;
    public function __construct(private int $size, int $other) {}
    public function fill() { $local = 1; }
}
interface Engine { function start(); }
trait Burns {}
enum Stage { case First; }
if (!function_exists('launch')) { function launch() {} }
";
    assert_eq!(
        listed("a.php", text),
        "module Rocket, constant GRAVITY, class Tank, constant Tank.LIMIT, property Tank.level, \
         constructor Tank.__construct, property Tank.size, method Tank.fill, interface Engine, \
         method Engine.start, trait Burns, enum Stage, variant Stage.First, function launch"
    );
}

#[test]
fn a_definition_starts_at_its_name_and_ends_with_its_body() {
    let found = definitions("A.java", "@Tested\npublic class\n  Tank {\n}\n\n");
    assert_eq!(
        (found[0].line, found[0].column, found[0].end_line),
        (3, 2, 4)
    );
}

#[test]
fn the_name_of_each_kind_parses() {
    for kind in SymbolKind::ALL {
        assert_eq!(SymbolKind::parse(kind.as_str()), Some(kind));
    }
    assert_eq!(SymbolKind::parse("widget"), None);
}
