PLACEHOLDERS="s/NAME/own/; s/VERSION/$VERSION/"
export HEX_API_URL="$PUBLIC/api" HEX_CDN="$PUBLIC"

project() {
    echo "defmodule Project do
        use Mix.Project
        def project, do: [app: :$1, version: \"$VERSION\", description: \"d\", deps: [$2],
            package: [licenses: [\"MIT\"], links: %{}, build_tools: [\"mix\", \"rebar3\"]]]
    end" >mix.exs
}

publish() {
    project "$2"
    mkdir src
    echo "{application, $2, [{vsn, \"$VERSION\"}]}." >"src/$2.app.src"
    HEX_API_URL=$1/api HEX_API_KEY=$TOKEN mix hex.publish package --yes
}

prepare() {
    request "$PUBLIC/public_key" -o ~/world.pem
    if [ "$CLIENT" = mix ]; then
        mix hex.repo add world "$PUBLIC" --public-key ~/world.pem
    else
        # Debian's rebar3 needs the Erlang that is installed beside it.
        PATH=$(dirname "$(command -v rebar3)"):$PATH
        mkdir -p ~/.config/rebar3
        repository="name => <<\"world\">>, repo_url => <<\"$PUBLIC\">>, repo_public_key => <<\"$(cat ~/world.pem)\">>"
        echo "{hex, [{repos, replace, [#{$repository}]}]}." >~/.config/rebar3/rebar.config
    fi
}

install_own() {
    if [ "$CLIENT" = mix ]; then
        step 'Set up Mix'
        project app "$(snippet 'Install with Mix')"
        mix deps.get
        test -d deps/own
    else
        step 'Set up rebar3'
        snippet 'Install with rebar3' >>rebar.config
        step 'Build with rebar3'
        test -d _build/default/lib/own
    fi
}

install_public() {
    mkdir ../second
    cd ../second || exit
    if [ "$CLIENT" = mix ]; then
        project second '{:other, "~> 1.0", repo: "world"}'
        mix deps.get
        test -d deps/other
    else
        echo '{deps, [other]}.' >rebar.config
        rebar3 get-deps
        test -d _build/default/lib/other
    fi
}
