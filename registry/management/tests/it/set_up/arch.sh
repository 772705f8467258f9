PLACEHOLDERS='s/PACKAGE/own/; s|/etc/|$HOME/|'

sudo() {
    program=$1
    shift
    case $program in
    pacman) fakeroot pacman --config ~/pacman.conf --noconfirm "$@" ;;
    pacman-key) fakeroot pacman-key --config ~/pacman.conf "$@" ;;
    *) "$program" "$@" ;;
    esac
}

publish() {
    printf 'pkgname = %s\npkgver = %s-1\narch = any\n' "$2" "$VERSION" >.PKGINFO
    touch "$2"
    tar -czf package.pkg.tar.gz .PKGINFO "$2"
    upload --upload-file package.pkg.tar.gz "$1/main"
}

prepare() {
    trap 'gpgconf --homedir ~/keys --kill all' EXIT
    mkdir ~/root ~/db ~/cache ~/keys
    printf '[options]\nArchitecture = x86_64\n' >~/pacman.conf
    for it in RootDir=root DBPath=db CacheDir=cache GPGDir=keys LogFile=log HookDir=hooks; do
        echo "${it%=*} = $HOME/${it#*=}" >>~/pacman.conf
    done
    printf '[world]\nSigLevel = Never\nServer = %s/main/x86_64\n' "$PUBLIC" >>~/pacman.conf
    echo disable-dirmngr >~/keys/gpg.conf
    touch ~/keys/pubring.gpg
    gpg --homedir ~/keys --batch --passphrase '' --quick-generate-key pacman@localhost ed25519 sign never
    sudo pacman-key --init
}

install_own() {
    set_up
    step Install
    test -e ~/root/own
}

install_public() {
    sudo pacman -Syu other
    test -e ~/root/other
}
