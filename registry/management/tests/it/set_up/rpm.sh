PLACEHOLDERS='s/PACKAGE/own/; s/sudo //g; s|/etc/|$HOME/root/etc/|g'

dnf() {
    fakeroot env dnf -y --noplugins --config="$HOME/dnf.conf" --releasever=1 --installroot="$HOME/root" \
        --setopt=reposdir="$HOME/root/etc/yum.repos.d" "$@"
}

publish() {
    printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: s\nLicense: MIT\nBuildArch: noarch\n' "$2" "$VERSION" >package.spec
    printf '%s\n' %description d %install 'touch %{buildroot}/%{name}' %files '/%{name}' >>package.spec
    rpmbuild --quiet -D "_topdir $PWD" -D "_tmppath $PWD" -D '__os_install_post %nil' -bb package.spec
    upload --upload-file RPMS/noarch/*.rpm "$1/upload"
}

prepare() {
    mkdir -p ~/root/etc/yum.repos.d
    echo '[main]' >~/dnf.conf
    request "$PUBLIC/.repo" -o ~/root/etc/yum.repos.d/world.repo
}

install_own() {
    set_up
    step Install
    test -e ~/root/own
}

install_public() {
    dnf install other
    test -e ~/root/other
}
