# shellcheck shell=bash
# Packages of acme. Each build_TYPE VERSION prints an upload.

build_npm() {
    mkdir -p package
    echo '{"name": "demo", "version": "'"$1"'", "dependencies": {"other": "^1"}}' >package/package.json
    tar -czf npm.tgz package
    jq --arg data "$(base64 -w 0 npm.tgz)" '{name, versions: {(.version): .}, "dist-tags": {latest: .version},
        _attachments: {"demo-\(.version).tgz": {$data}}}' package/package.json
}

build_debian() {
    mkdir -p deb/DEBIAN
    printf '%s\n' 'Package: demo' "Version: $1" 'Architecture: amd64' 'Maintainer: Owner <owner@example.org>' \
        'Description: A sample' >deb/DEBIAN/control
    dpkg-deb --build deb demo.deb >/dev/null
    cat demo.deb
}

build_alpine() {
    tar -czf apk-data asset.txt
    printf '%s\n' 'pkgname = demo' "pkgver = $1-r0" 'arch = x86_64' 'size = 5' "datahash = $(sha256 apk-data)" >.PKGINFO
    # The control archive has no end marker.
    tar -c -b 1 .PKGINFO | head -c -1024 | gzip | cat - apk-data
}

build_helm() {
    mkdir -p demo
    printf '%s\n' 'apiVersion: v2' 'name: demo' "version: $1" >demo/Chart.yaml
    tar -cz demo
}

build_pypi() {
    mkdir "demo-$1"
    printf '%s\n' 'Metadata-Version: 2.1' 'Name: demo' "Version: $1" >"demo-$1/PKG-INFO"
    tar -cz "demo-$1"
}

build_go() {
    mkdir -p "example.org/demo@v$1"
    echo 'module example.org/demo' >"example.org/demo@v$1/go.mod"
    zip -qrD "go-$1.zip" "example.org/demo@v$1"
    cat "go-$1.zip"
}

build_composer() {
    echo '{"name": "acme/demo", "version": "'"$1"'"}' >composer.json
    zip -q composer.zip composer.json
    cat composer.zip
}

build_maven() {
    echo "<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>
        <artifactId>demo</artifactId><version>$1</version></project>"
}

# publish METHOD PATH: uploads standard input.
publish() { request "/api/packages/acme/$2" -X "$1" -H 'content-type: application/octet-stream' --data-binary @-; }

add_packages() {
    local base=/api/packages/acme version type
    for version in 0.8.0 0.9.0 1.1.0 1.0.0; do build_npm $version | request $base/npm/demo -X PUT --json @-; done
    api DELETE /packages/acme/npm/demo/0.8.0
    api PUT /packages/acme/npm/demo/0.9.0/state '{"state": "deprecated", "reason": "Too old"}'
    api POST /packages/acme/npm/demo/-/link/app
    build_debian 1.0.0 | publish PUT debian/pool/stable/main/upload
    build_alpine 1.0.0 | publish PUT alpine/v3/main
    build_helm 1.0.0 | publish POST helm/api/charts
    build_go 1.0.0 | publish PUT go/upload
    build_composer 1.0.0 | publish PUT composer
    build_maven 1.0.0 | publish PUT maven/org/example/demo/1.0.0/demo-1.0.0.pom
    build_pypi 1.0.0 | request $base/pypi -F :action=file_upload -F name=demo -F version=1.0.0 -F filetype=sdist \
        -F 'content=@-;filename=demo-1.0.0.tar.gz'
    echo 'variable "name" {}' >main.tf
    tar -cz main.tf | publish PUT terraform/modules/acme/demo/aws/1.0.0
    printf '\x38\0\0\0\0\0\0\0%-56s1234' '{"w":{"dtype":"F32","shape":[1],"data_offsets":[0,4]}}' >model.safetensors
    request $base/pytorch/demo/1.0.0 -X PUT -F file=@model.safetensors
    for type in npm debian alpine helm go composer maven; do "build_$type" 1.2.0 >client/$type-1.2.0; done
    request $base/debian/repository.key | gpg --dearmor >client/debian.gpg

    record '/packages/acme?limit=50' /packages/acme/npm/demo/{-/deleted,1.0.0/dependencies}
    record_versions
    record_json $base/npm/demo
    record_json $base/composer/p2/acme/demo.json
    record_json $base/go/example.org/demo/@latest
    record_file $base/{debian/repository.key,alpine/key,debian/dists/stable/main/binary-amd64/Packages}
    record_text $base/debian/dists/stable/InRelease 'BEGIN PGP SIGNATURE'
    record_text $base/helm/index.yaml demo-1.0.0.tgz
    record_text $base/pypi/simple/demo/ demo-1.0.0.tar.gz
    record_text $base/maven/org/example/demo/maven-metadata.xml '<version>1.0.0</version>'
    record_page /acme/-/packages/npm/demo 1.0.0
}

# Records the details and files of every version.
record_versions() {
    local id version url details
    for id in $(api GET '/registry/packages?namespace=acme' | jq '.[].id'); do
        for version in $(api GET "/registry/packages/$id/versions" | jq -r '.[].version'); do
            details=/registry/packages/$id/versions/$version
            record "$details"
            for url in $(api GET "$details" | jq -r '.files[] | select(.size > 0) | .download_url'); do
                record_file "${url#"$FORGE"}"
            done
        done
    done
}

add_model() {
    local base=/api/packages/acme/huggingface
    request $base/api/repos/create --json '{"name": "demo", "organization": "acme"}'
    jq -nc '{key: "header", value: {summary: "Add the card"}},
        {key: "file", value: {path: "README.md", encoding: "base64", content: ("# A model" | @base64)}}' |
        request $base/api/models/acme/demo/commit/main -H 'content-type: application/x-ndjson' --data-binary @-
    record_json $base/api/models/acme/demo/tree/main
    record_file $base/acme/demo/resolve/main/README.md
}

# descriptor FILE TYPE
descriptor() {
    echo '{"mediaType": "application/vnd.oci.image.'"$2"'", "digest": "sha256:'"$(sha256 "$1")"'",
        "size": '"$(wc -c <"$1")"'}'
}

add_image() {
    local image=/v2/acme/app type=application/vnd.oci.image blob metadata=usr/lib/python3/site-packages
    mkdir -p $metadata/vulnerable-1.0.dist-info
    printf 'Name: vulnerable\nVersion: 1.0\n' >$metadata/vulnerable-1.0.dist-info/METADATA
    tar -czf layer usr
    echo '{"architecture": "amd64", "os": "linux",
        "config": {"Labels": {"org.opencontainers.image.source": "'"$FORGE"'/acme/app"}},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:'"$(gunzip <layer | sha256)"'"]}}' >config
    for blob in layer config; do
        request "$image/blobs/uploads/?digest=sha256:$(sha256 $blob)" --data-binary @$blob
        record_file "$image/blobs/sha256:$(sha256 $blob)"
    done
    echo '{"schemaVersion": 2, "mediaType": "'$type'.manifest.v1+json", "config": '"$(descriptor config config.v1+json)"',
        "layers": ['"$(descriptor layer layer.v1.tar+gzip)"']}' >manifest
    request $image/manifests/v1 -T manifest -H "content-type: $type.manifest.v1+json"
    api POST /packages/acme/container/app/-/link/app
    echo '{"schemaVersion": 2, "mediaType": "'$type'.index.v1+json",
        "manifests": ['"$(descriptor manifest manifest.v1+json)"']}' >index
    request $image/manifests/latest -T index -H "content-type: $type.index.v1+json"
    api PUT /packages/acme/-/image-policy '{"severity": "critical"}'
    record /packages/acme/{-/image-policy,container/app/v1/{inventory,vulnerabilities}}
    record_json $image/tags/list
    record_file $image/manifests/{v1,latest}
}
