PLACEHOLDERS="s/NAME/own/; s/VERSION/$VERSION/"
export RUBYGEMS_PREVENT_UPDATE_SUGGESTION=1 BUNDLE_SILENCE_ROOT_WARNING=1

publish() {
    echo "Gem::Specification.new('$2', '$VERSION') { |s| s.summary = 's'; s.author = 'a'; s.files = ['a.rb'] }" >a.gemspec
    touch a.rb
    gem build --silent a.gemspec
    upload -H content-type:application/octet-stream --data-binary "@$2-$VERSION.gem" "$1/api/v1/gems"
}

prepare() {
    export GEM_HOME="$HOME/gems" BUNDLE_PATH="$HOME/bundle"
    printf ':sources:\n- %s/\ngemhome: %s\ninstall: --no-document\n' "$PUBLIC" "$GEM_HOME" >~/.gemrc
    echo "source \"$PUBLIC/\"" >Gemfile
}

install_own() {
    set_up
    step Install
    snippet 'Install with Bundler' >>Gemfile
    bundle install
    ls -d ~/gems/gems/own-* ~/bundle/ruby/*/gems/own-*
}

install_public() {
    gem install other
    bundle add other
    ls -d ~/gems/gems/other-* ~/bundle/ruby/*/gems/other-*
}
