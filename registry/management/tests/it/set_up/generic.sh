PLACEHOLDERS="s|NAME/VERSION/FILE|own/$VERSION/own.txt|"

publish() {
    echo "$2" >"$2.txt"
    upload --upload-file "$2.txt" "$1/$2/$VERSION/"
}

prepare() { echo --silent >~/.curlrc; }

install_own() {
    step Install
    grep own own.txt
}

install_public() { request "$PUBLIC/other/$VERSION/other.txt" | grep other; }
