PACKAGE=acme/own
PLACEHOLDERS="s|NAMESPACE/NAME|$PACKAGE|"
export HF_ENDPOINT="$PUBLIC" HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_UPDATE_CHECK=1 HF_HUB_DISABLE_PROGRESS_BARS=1

publish() {
    echo "$2" >"$2.txt"
    HF_ENDPOINT=$1 HF_TOKEN=$TOKEN hf upload "acme/$2" .
}

prepare() {
    mkdir -p ~/.cache/huggingface
    echo "$PUBLIC_TOKEN" >~/.cache/huggingface/token
}

install_own() {
    set_up
    step Install
    cat ~/.cache/huggingface/hub/*/snapshots/*/own.txt
    rm -r ~/.cache/huggingface/hub
    # The package is no real model, so only its download runs.
    snippet Load | grep -v AutoModel | python
    cat ~/.cache/huggingface/hub/*/snapshots/*/own.txt
}

install_public() {
    hf download acme/other
    cat ~/.cache/huggingface/hub/*/snapshots/*/other.txt
}
