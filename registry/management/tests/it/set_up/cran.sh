PLACEHOLDERS="s/NAME/own/; s/VERSION/$VERSION/"

publish() {
    mkdir "$2"
    printf 'Package: %s\nVersion: %s\nTitle: T\nDescription: D.\nAuthor: a\nMaintainer: a <a@example.org>\nLicense: MIT\n' \
        "$2" "$VERSION" >"$2/DESCRIPTION"
    tar -czf "$2_$VERSION.tar.gz" "$2"
    upload --upload-file "$2_$VERSION.tar.gz" "$1/src"
}

prepare() {
    export R_LIBS_USER="$HOME/library"
    mkdir ~/library
    # An editor may leave the last line without its end.
    printf 'options(repos = c(CRAN = "%s"))' "$PUBLIC" >~/.Rprofile
}

install_own() {
    set_up
    step Install
    test -d ~/library/own
}

install_public() {
    Rscript -e 'install.packages("other")'
    test -d ~/library/other
}
