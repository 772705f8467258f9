# shellcheck shell=bash
# The ways to sign in besides a password.

add_sso_link() {
    local state
    state=$(AS=linked browse /user/sso/provider --include | grep -m 1 -oP '[?&]state=\K[\w.%-]+')
    AS=linked browse "/user/oauth2/provider/callback?code=code&state=$state"
    # Now only the stored link leads from the provider's user to this account.
    AS='admin' api POST /admin/users/linked/rename '{"new_username": "renamed-member"}'
    record /users/renamed-member
}

add_oauth_grant() {
    local id query code callback=$SERVICES/callback
    api POST /user/applications/oauth2 \
        '{"name": "Dashboard", "redirect_uris": ["'"$callback"'"], "confidential_client": true}' >client/oauth.json
    id=$(jq -r .client_id client/oauth.json)
    query="client_id=$id&redirect_uri=$callback&response_type=code&scope=openid+read:user"
    query=$(browse "/login/oauth/authorize?$query" | field request)
    code=$(submit /login/oauth/grant "request=$query" granted=true | grep -m 1 -oP '[?&]code=\K[\w.%-]+')
    send /login/oauth/access_token -u "$id:$(jq -r .client_secret client/oauth.json)" \
        -d "grant_type=authorization_code&code=$code&redirect_uri=$callback"
    record /user/applications/oauth2
    record_json /login/oauth/keys
}

# Registers a P-256 key as a WebAuthn authenticator would, without attestation.
add_passkey() {
    local point id attestation
    openssl ecparam -name prime256v1 -genkey -noout | openssl pkcs8 -topk8 -nocrypt -outform DER >client/passkey.der
    point=$(tail -c 64 client/passkey.der | xxd -p -c 64) id=$(sha256 client/passkey.der)
    attestation=$({
        printf '\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58\xa4'
        # The relying party, flags, a zero counter and AAGUID, the credential's id and its COSE key.
        printf '%s 45 %040d 0020%s a5010203262001215820%s225820%s' \
            "$(printf localhost | sha256)" 0 "$id" "${point:0:64}" "${point:64}" | xxd -r -p
    } | base64url)
    submit /user/settings/passkeys name=Laptop "password=$PASSWORD" >page
    grep -oP 'data-options="\K[^"]*' page | sed 's/&quot;/"/g' >options
    jq --arg id "$(xxd -r -p <<<"$id" | base64url)" '{$id, user: .user.id}' options >client/passkey.json
    jq --arg attestationObject "$attestation" \
        --arg clientDataJSON "$(jq -cj '{type: "webauthn.create", challenge, origin: env.FORGE}' options | base64url)" \
        '{id, rawId: .id, type: "public-key", response: {$attestationObject, $clientDataJSON}}' \
        client/passkey.json >credential
    submit /user/settings/passkeys/finish "challenge=$(field challenge <page)" credential@credential
    record_page /user/settings/passkeys Laptop
}

add_two_factor() {
    local -x AS=guarded path=/user/settings/security/two_factor/enroll seed mac code
    seed=$(browse $path | field seed)
    base32 -d <<<"$seed" >client/totp-seed
    mac=$(printf %016x $((EPOCHSECONDS / 30)) | xxd -r -p |
        openssl mac -digest SHA1 -macopt "hexkey:$(xxd -p -c 64 client/totp-seed)" HMAC)
    printf -v code %06d $(((16#${mac:2*16#${mac:39}:8} & 0x7fffffff) % 1000000))
    submit $path "seed=$seed" "code=$code" "password=$PASSWORD"
}
