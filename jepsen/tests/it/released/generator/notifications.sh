# shellcheck shell=bash
# Subscriptions and notifications.

# In works/inbox, "reader" watches, "writer" subscribes to issue 1, and "manager" watches but has left that issue.
add_subscriptions() {
    local inbox=/repos/works/inbox user
    add_project inbox
    api POST $inbox/issues '{"title": "Followed"}'
    for user in reader writer manager; do api PUT $inbox/collaborators/$user '{"permission": "read"}'; done
    for user in reader manager; do AS=$user api PUT $inbox/subscription; done
    for user in writer manager; do AS=$user api PUT $inbox/issues/1/subscriptions/$user; done
    AS=manager api DELETE $inbox/issues/1/subscriptions/manager
    submit /user/settings/notifications mail=participating _submission=once
    record_page /user/settings/notifications 'value="participating" checked'

    # The filter leaves out what the release itself delivered.
    local new
    new="$inbox/notifications?since=$(timestamp '+1 day')"
    probe_api 201 POST $inbox/issues/1/comments '{"body": "News for @manager"}'
    AS=reader probe_until "$new" '[{"unread": true, "reason": "watching"}]'
    AS=writer probe_until "$new" '[{"unread": true, "reason": "subscribed"}]'
    AS=manager probe_api 200 GET "$new" '' '[]'
}

# Only pinned notifications are kept for good. Those of failed runs are only on the page.
pin_notifications() {
    local ids
    mapfile -t ids < <(browse /notifications | grep -oP 'name="id" value="\K\d+' | sort -u)
    submit /notifications/status status=pinned "${ids[@]/#/id=}"
    holds '/notifications?status-types=pinned' 'any(.reason == "security_alert")'
    record '/notifications?status-types=pinned'
    record_page '/notifications?status=pinned' 'Propose #1 failed'
}
