VERSION=1.0.0-1
PLACEHOLDERS="s/NAME/own/; s/VERSION/$VERSION/"
export USER=alice

publish() {
    echo 'return 1' >"$2.lua"
    echo "package = '$2' version = '$VERSION' source = {url = 'file://$PWD/$2.lua'}
        build = {type = 'builtin', modules = {$2 = '$2.lua'}}" >"$2-$VERSION.rockspec"
    upload --upload-file "$2-$VERSION.rockspec" "$1/"
}

prepare() {
    export LUAROCKS_CONFIG="$HOME/config.lua"
    echo "rocks_servers = {'$PUBLIC'}" >~/config.lua
    # LuaRocks refuses --local to root.
    echo "rocks_trees = {{name = 'user', root = '$HOME/.luarocks'}}" >>~/config.lua
}

install_own() {
    step Install
    ls ~/.luarocks/share/lua/*/own.lua
}

install_public() {
    luarocks install --local other
    ls ~/.luarocks/share/lua/*/other.lua
}
