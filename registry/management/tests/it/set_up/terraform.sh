PACKAGE=alice/own/aws
PLACEHOLDERS="s|NAME/SYSTEM|own/aws|; s/VERSION/$VERSION/"
export CHECKPOINT_DISABLE=1

publish() {
    echo "output \"name\" { value = \"$2\" }" >main.tf
    tar -czf module.tar.gz main.tf
    upload --upload-file module.tar.gz "$1/modules/alice/$2/aws/$VERSION"
}

prepare() {
    printf 'host "registry.opentofu.org" {\n  services = { "modules.v1" = "%s/modules/" }\n}\n' "$PUBLIC" >~/.terraformrc
}

install_own() {
    set_up
    snippet Install >main.tf
    tofu init
    grep own .terraform/modules/this/main.tf
}

install_public() {
    echo 'module "other" { source = "alice/other/aws" }' >>main.tf
    tofu init
    grep other .terraform/modules/other/main.tf
}
