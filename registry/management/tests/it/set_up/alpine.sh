VERSION=1.0.0-r0
PLACEHOLDERS='s/PACKAGE/own/; s|BRANCH/REPOSITORY|edge/main|; s|/etc/|$HOME/root/etc/|g'

apk() { command apk --root "$HOME/root" --arch x86_64 "$@"; }

publish() {
    mkdir "$2"
    tar --format=ustar -czf data.tar.gz "$2"
    printf 'pkgname = %s\npkgver = %s\narch = x86_64\nsize = 1\ndatahash = %s\n' \
        "$2" "$VERSION" "$(sha256sum data.tar.gz | cut -d' ' -f1)" >.PKGINFO
    # The first archive has no end.
    tar --format=ustar -b1 -cf - .PKGINFO | head -c -1024 | gzip | cat - data.tar.gz >package.apk
    upload --upload-file package.apk "$1/edge/main"
}

prepare() {
    mkdir -p ~/root/etc/apk/keys ~/root/var/cache/apk
    apk add --initdb
    request -JO --output-dir ~/root/etc/apk/keys "$PUBLIC/key"
    echo "$PUBLIC/edge/main" >~/root/etc/apk/repositories
}

install_own() {
    step 'Trust the key'
    set_up
    step Install
    apk info --installed own
}

install_public() {
    apk add --update-cache other
    apk info --installed other
}
