PLACEHOLDERS="s/NAME/own/; s/VERSION/$VERSION/; s/--generate-name/& --dry-run=client/"

chart() { printf 'apiVersion: v2\nname: %s\nversion: %s\n' "$1" "$VERSION" >Chart.yaml; }

publish() {
    chart "$2"
    helm package .
    upload --data-binary "@$2-$VERSION.tgz" "$1/api/charts"
}

prepare() {
    helm repo add world "$PUBLIC"
    chart app
}

install_own() {
    set_up
    step Install
    snippet 'Use as a dependency' >>Chart.yaml
    helm dependency update
    ls charts/own-*.tgz
}

install_public() {
    helm repo update
    helm pull world/other
    ls other-*.tgz
}
