PACKAGE=acme/own
PLACEHOLDERS="s|VENDOR/PROJECT|$PACKAGE|; s/VERSION/$VERSION/"
export COMPOSER_ALLOW_SUPERUSER=1 COMPOSER_NO_INTERACTION=1 COMPOSER_NO_AUDIT=1

publish() {
    echo "{\"name\": \"acme/$2\", \"version\": \"$VERSION\"}" >composer.json
    tar -czf package.tar.gz composer.json
    upload --upload-file package.tar.gz "$1"
}

prepare() {
    mkdir ~/.composer
    echo "{\"repositories\": {\"packagist.org\": {\"type\": \"composer\", \"url\": \"$PUBLIC\"}}}" >~/.composer/config.json
    echo '{}' >composer.json
}

install_own() {
    set_up
    step Install
    test -e vendor/acme/own/composer.json
}

install_public() {
    composer require acme/other
    test -e vendor/acme/other/composer.json
}
