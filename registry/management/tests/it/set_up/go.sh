PACKAGE=example.org/own
VERSION=v1.0.0
PLACEHOLDERS="s|MODULE|$PACKAGE|; s/VERSION/$VERSION/"

publish() {
    mkdir -p "example.org/$2@$VERSION"
    echo "module example.org/$2" >"example.org/$2@$VERSION/go.mod"
    echo "package $2" >"example.org/$2@$VERSION/lib.go"
    zip -qrD module.zip example.org
    upload --upload-file module.zip "$1/upload"
}

prepare() {
    mkdir -p ~/.config/go/telemetry
    echo off >~/.config/go/telemetry/mode
    printf 'GOPROXY=%s\nGOSUMDB=off\nGOTOOLCHAIN=local\nGOFLAGS=-modcacherw\n' "$PUBLIC" >~/.config/go/env
    printf 'module app\n\ngo 1.21\n' >go.mod
}

install_own() {
    set_up
    step Install
    grep example.org/own go.sum
}

install_public() {
    go get example.org/other
    grep example.org/other go.sum
}
