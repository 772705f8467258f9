# shellcheck shell=bash
# The content of acme/app, its release and its wiki.

add_repository() {
    git config --global user.name Owner
    git config --global user.email owner@example.org
    git config --global lfs.locksverify false
    git init -q -b main app
    git -C app remote add origin "$(remote acme/app)"
    git -C app lfs install
    git -C app lfs track '*.bin'
    seq 1000 | commit data.bin
    api GET /licenses/MIT | jq -er .body | commit LICENSE
    echo 'vulnerable==1.0' | commit requirements.txt
    printf 'def total(items):\n    return sum(items)\n' | commit app.py
    push main
    api PUT "$APP/topics" '{"topics": ["sample"]}'
    api PUT "$APP/collaborators/reviewer" '{"permission": "write"}'
    api PUT "$APP/subscription"
    api PUT /user/starred/acme/app
    api POST /user/repos '{"name": "offered"}'
    api POST /repos/owner/offered/transfer '{"new_owner": "reviewer"}'
    api POST /user/repos '{"name": "deleted", "auto_init": true}'
    api DELETE /repos/owner/deleted
    request /acme/app.git/info/lfs/locks --json '{"path": "data.bin"}'
    record_json /acme/app.git/info/lfs/locks
    record /user/deleted/repos
    record "$APP"{,/topics,/collaborators,/subscribers,/stargazers,/branches,/tags,/licenses} /repos/owner/offered
    record_file "/api/v1$APP"/{raw/app.py,media/data.bin}
}

add_release() {
    local release url
    release=$(create "$APP/releases" '{"tag_name": "v1", "name": "First release", "body": "Notes"}')
    seq -f 'asset %.0f' 100 >asset.txt
    url=$(request "/api/v1$APP/releases/$release/assets" -F attachment=@asset.txt | jq -r .browser_download_url)
    record "$APP/releases"
    record_file "${url#"$FORGE"}"
    record_page /acme/app/releases 'First release'
}

add_wiki() {
    api POST "$APP/wiki/new" '{"title": "Home", "content_base64": "'"$(base64 <<<'Welcome to the wiki')"'"}'
    record "$APP"/wiki/{pages,page/Home}
    record_page /acme/app/wiki 'Welcome to the wiki'
}
