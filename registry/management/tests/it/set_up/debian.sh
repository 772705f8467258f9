PLACEHOLDERS='s/PACKAGE/own/; s/sudo //g; s|/etc/|$HOME/root/etc/|g'
export PATH="$PATH:/usr/sbin:/sbin"

publish() {
    mkdir -p package/DEBIAN
    touch "package/$2"
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: d\n' "$2" "$VERSION" >package/DEBIAN/control
    dpkg-deb --root-owner-group --build package package.deb
    upload --upload-file package.deb "$1/pool/stable/main/upload"
}

prepare() {
    for directory in etc/apt/sources.list.d etc/apt/auth.conf.d etc/apt/apt.conf.d etc/apt/preferences.d \
        var/lib/apt/lists/partial var/cache/apt/archives/partial var/log/apt var/lib/dpkg/updates; do
        mkdir -p ~/root/"$directory"
    done
    touch ~/root/var/lib/dpkg/status
    echo "deb [trusted=yes] $PUBLIC stable main" >~/root/etc/apt/sources.list
    export APT_CONFIG="$HOME/apt.conf"
    cat >~/apt.conf <<END
Dir "$HOME/root";
Dir::State::status "$HOME/root/var/lib/dpkg/status";
DPkg::Options { "--root=$HOME/root"; "--log=$HOME/dpkg.log"; "--force-not-root"; };
APT::Get::Assume-Yes "true";
APT::Sandbox::User "root";
APT::Update::Error-Mode "any";
END
}

install_own() {
    set_up
    step Install
    test -e ~/root/own
}

install_public() {
    apt-get update
    apt-get install other
    test -e ~/root/other
}
