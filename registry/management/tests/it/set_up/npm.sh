PACKAGE=@alice/own
PLACEHOLDERS='s/PACKAGE/own/'
export npm_config_update_notifier=false npm_config_audit=false npm_config_fetch_retries=0

publish() {
    for name in "$2" "@alice/$2"; do
        echo "{\"name\": \"$name\", \"version\": \"$VERSION\"}" >package.json
        npm publish --registry "$1/" "--${1#http:}/:_authToken=$TOKEN"
    done
}

prepare() {
    echo "registry=$PUBLIC/" >~/.npmrc
    echo '{}' >package.json
}

install_own() {
    set_up
    step Install
    test -e node_modules/@alice/own/package.json
    # A package without a scope has other steps.
    if [ -n "$DEVFLOW_TOKEN" ]; then
        read_page --cookie "$WORK/cookies" "$SITE/alice/-/packages/npm/own?tab=setup"
        set_up
        step Install
        test -e node_modules/own/package.json
    fi
}

install_public() {
    npm install other
    test -e node_modules/other/package.json
}
