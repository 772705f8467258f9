PLACEHOLDERS='s/NAME/own/'
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_NO_INPUT=1 PIP_TARGET=site UV_PYTHON_DOWNLOADS=never

publish() {
    info=$2-$VERSION.dist-info
    mkdir "$info"
    printf 'Metadata-Version: 2.1\nName: %s\nVersion: %s\n' "$2" "$VERSION" >"$info/METADATA"
    printf 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n' >"$info/WHEEL"
    touch "$info/RECORD" "$2.py"
    python3 -m zipfile -c "$2-$VERSION-py3-none-any.whl" "$info" "$2.py"
    upload -F :action=file_upload -F "name=$2" -F "version=$VERSION" -F "content=@$2-$VERSION-py3-none-any.whl" "$1"
}

prepare() {
    mkdir -p ~/.config/pip ~/.config/uv
    printf '[global]\nindex-url = %s/simple/\n' "$PUBLIC" >~/.config/pip/pip.conf
    printf '[[index]]\nurl = "%s/simple/"\ndefault = true\n' "$PUBLIC" >~/.config/uv/uv.toml
    printf '[project]\nname = "app"\nversion = "1"\nrequires-python = ">=3.8"\n' >pyproject.toml
}

install_own() {
    set_up
    if [ "$CLIENT" = uv ]; then
        if has_step 'Set up uv'; then step 'Set up uv'; fi
        step 'Install with uv'
        .venv/bin/python -c 'import own'
    else
        step Install
        test -e site/own.py
    fi
}

install_public() {
    if [ "$CLIENT" = uv ]; then
        uv add other
        .venv/bin/python -c 'import own, other'
    else
        pip install other
        test -e site/other.py
    fi
}
