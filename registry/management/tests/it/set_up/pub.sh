PLACEHOLDERS='s/NAME/own/'
export DASH__SUPPRESS_ANALYTICS=true CI=true PUB_HOSTED_URL="$PUBLIC"

pubspec() { printf 'name: %s\nversion: %s\nenvironment: {sdk: ^3.0.0}\n' "$1" "$VERSION" >pubspec.yaml; }

publish() {
    pubspec "$2"
    tar -czf package.tar.gz pubspec.yaml
    upload -F file=@package.tar.gz "$1/api/packages/versions/new/upload"
}

prepare() { pubspec app; }

install_own() {
    set_up
    step Install
    ls -d ~/.pub-cache/hosted/*/own-*
}

install_public() {
    # The token is read from its variable whenever the project's packages are resolved.
    mkdir ../second
    cd ../second || exit
    pubspec second
    dart pub add other
    ls -d ~/.pub-cache/hosted/*/other-*
}
