PLACEHOLDERS="s|NAME/VERSION|own/$VERSION|"

# The profile names no compiler, and the only remote is the given one.
start() {
    mkdir -p ~/.conan2/profiles
    printf '[settings]\nos=Linux\n' >~/.conan2/profiles/default
    echo "{\"remotes\": [{\"name\": \"conancenter\", \"url\": \"$1\", \"verify_ssl\": true}]}" >~/.conan2/remotes.json
}

publish() {
    start "$1"
    printf 'from conan import ConanFile\nclass Recipe(ConanFile):\n    name, version = "%s", "%s"\n' "$2" "$VERSION" >conanfile.py
    conan export .
    conan remote login conancenter token --password "$TOKEN"
    conan upload --confirm --remote conancenter "$2/$VERSION"
}

prepare() { start "$PUBLIC"; }

install_own() {
    set_up
    step Install
    conan cache path "own/$VERSION"
}

install_public() {
    conan install --requires "other/$VERSION" --build missing
    conan cache path "other/$VERSION"
}
