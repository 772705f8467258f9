PLACEHOLDERS="s/NAME/own/; s/VERSION/$VERSION/"
export CONDA_ALWAYS_YES=true CONDA_NOTIFY_OUTDATED_CONDA=false CONDA_NUMBER_CHANNEL_NOTICES=0

publish() {
    mkdir info
    touch "$2.txt"
    echo "$2.txt" >info/files
    echo "{\"name\": \"$2\", \"version\": \"$VERSION\", \"build\": \"0\", \"build_number\": 0, \"subdir\": \"noarch\", \"depends\": []}" >info/index.json
    tar -cjf "$2-$VERSION-0.tar.bz2" info/* "$2.txt"
    upload --upload-file "$2-$VERSION-0.tar.bz2" "$1/"
}

prepare() {
    export CONDA_PKGS_DIRS="$HOME/packages" CONDA_PREFIX="$HOME/environment"
    # The channels that conda's own installation configures lead to the public registry too.
    echo "{channels: ['$PUBLIC'], default_channels: ['$PUBLIC'], custom_multichannels: {conda-forge: ['$PUBLIC']}}" >~/.condarc
    conda create --prefix "$CONDA_PREFIX"
}

install_own() {
    set_up
    step Install
    test -e "$CONDA_PREFIX/own.txt"
    if grep "$OWN_TOKEN" "$CONDA_PREFIX/conda-meta/history"; then exit 1; fi
}

install_public() {
    conda install other
    test -e "$CONDA_PREFIX/other.txt"
}
