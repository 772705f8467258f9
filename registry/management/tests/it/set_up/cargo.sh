PLACEHOLDERS='s/NAME/own/'

create() {
    mkdir src
    touch src/lib.rs
    printf '[package]\nname = "%s"\nversion = "%s"\nedition = "2021"\n' "$1" "$VERSION" >Cargo.toml
}

publish() {
    create "$2"
    cargo publish --no-verify --index "sparse+$1/" --token "$TOKEN"
}

prepare() {
    create app
    mkdir ~/.cargo .cargo
    printf '[source.crates-io]\nreplace-with = "world"\n[registries.world]\nindex = "sparse+%s/public/"\n' "$PUBLIC" >~/.cargo/config.toml
}

install_own() {
    if has_step 'Set up without a token'; then
        snippet 'Set up without a token' >>.cargo/config.toml
    else
        snippet 'Set up with a token' >>.cargo/config.toml
        step 'Log in'
    fi
    step Install
    cargo fetch
    ls ~/.cargo/registry/cache/*/own-*.crate
}

install_public() {
    echo 'other = "1"' >>Cargo.toml
    cargo fetch
    ls ~/.cargo/registry/cache/*/other-*.crate
}
