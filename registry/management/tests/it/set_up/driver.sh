# Follows the instructions of two pages with a real client: the type's page for a private package, and the page of a
# public package as an anonymous visitor sees it. Each starts in a new home directory whose settings name the public
# registry, which the account `world` plays. The owner's package must install, and then a public one.
#
# Input: SCRIPTS, TYPE, CLIENT, SITE, PASSWORD, and the tokens OWN_TOKEN and PUBLIC_TOKEN.
# The type's script may change PACKAGE and VERSION, sets PLACEHOLDERS to a sed program, and defines:
#   publish URL NAME   builds a package in an empty directory, and uploads it with $TOKEN
#   prepare            writes the settings and the project that the user had before
#   install_own        follows the steps, and checks that the package `own` is installed
#   install_public     installs and checks the package `other`, without the token

WORK=$HOME
OWN=$SITE/api/packages/alice/$TYPE
PUBLIC=$(echo "$SITE" | sed s/127.0.0.1/localhost/)/api/packages/world/$TYPE
PACKAGE=own
VERSION=1.0.0

request() { curl --silent --show-error --fail-with-body "$@"; }
upload() { request --user "token:$TOKEN" "$@"; }
configure() { request --user "$1:$PASSWORD" -X PATCH "$SITE/api/v1/packages/$1/$2" --json "$3"; }

# Prints the text of a step, with the placeholders filled in.
snippet() { sed "$PLACEHOLDERS" "$HOME/steps/$1"; }
has_step() { [ -e "$HOME/steps/$1" ]; }
# Runs a step in this shell, so that its variables stay set.
step() {
    commands=$(snippet "$1")
    eval "$commands"
}
set_up() { if has_step 'Set up'; then step 'Set up'; fi; }

# Stores the code blocks of a page under their headings.
read_page() {
    rm -rf "$HOME/steps"
    mkdir "$HOME/steps"
    request "$@" -o "$HOME/page.html"
    awk -v RS='<' -v steps="$HOME/steps/" '
        /^div class="package-steps"/ { is_inside = 1 }
        is_inside && /^h2>/ { title = substr($0, 4) }
        is_inside && /^pre / {
            sub(/^[^>]*>/, ""); gsub(/&quot;/, "\""); gsub(/&lt;/, "<"); gsub(/&gt;/, ">"); gsub(/&amp;/, "\\&")
            print >(steps title)
        }' "$HOME/page.html"
}

sign_in() {
    csrf=$(request --cookie-jar "$WORK/cookies" "$SITE/login" | sed -n 's/.*name="token" value="\([^"]*\)".*/\1/p' | head -1)
    request --cookie "$WORK/cookies" --cookie-jar "$WORK/cookies" "$SITE/login" \
        --data-urlencode "token=$csrf" --data name=alice --data-urlencode "password=$PASSWORD"
}

# Moves to a new home directory, with an empty project in it.
move_in() {
    export HOME="$WORK/$1"
    mkdir -p "$HOME/project"
    cd "$HOME/project" || exit
    printf '\n--- %s\n' "$1"
}

# shellcheck source=/dev/null
. "$SCRIPTS/$TYPE.sh"

configure world -/settings '{"default_visibility": "public"}'
(TOKEN=$OWN_TOKEN && move_in own && publish "$OWN" own)
# With a private package, the registry responds with 401 to anonymous requests for missing ones.
(TOKEN=$OWN_TOKEN && move_in hidden && publish "$OWN" hidden)
(TOKEN=$PUBLIC_TOKEN && move_in other && publish "$PUBLIC" other)
sign_in
segment=$(echo "$PACKAGE" | sed 's|/|%2F|g')
for visibility in private public; do
    configure alice "$TYPE/$segment/-/settings" "{\"visibility\": \"$visibility\"}"
    (
        move_in "$visibility"
        if [ "$visibility" = private ]; then
            read_page --cookie "$WORK/cookies" "$SITE/alice/-/packages/$TYPE"
            export DEVFLOW_TOKEN="$OWN_TOKEN"
        else
            read_page "$SITE/alice/-/packages/$TYPE/$segment?tab=setup"
        fi
        prepare
        install_own
        unset DEVFLOW_TOKEN
        install_public
    )
done
