PACKAGE=acme/own
PLACEHOLDERS="s|NAME|$PACKAGE|; s/VERSION/$VERSION/; s/PROVIDER/libvirt/"
export VAGRANT_CHECKPOINT_DISABLE=1 VAGRANT_SERVER_URL="$PUBLIC"

publish() {
    echo '{"provider": "libvirt"}' >metadata.json
    tar -czf package.box metadata.json
    upload --upload-file package.box "$1/acme/$2/$VERSION/libvirt.box"
}

prepare() { vagrant box list; }

install_own() {
    set_up
    step Install
    ls -d ~/.vagrant.d/boxes/acme*own
}

install_public() {
    vagrant box add acme/other --provider libvirt
    ls -d ~/.vagrant.d/boxes/acme*other
}
