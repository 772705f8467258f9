// What the scripts of modules import. See docs/design/scripts.md.

export { copyText } from "./ui-copy.js";
export { ROOT, all, closest, create, csrfToken, isTyping } from "./ui-dom.js";
export { discardDraft, draftKeys } from "./ui-drafts.js";
export { enhance } from "./ui-enhance.js";
export { announce, showError } from "./ui-feedback.js";
export { submit } from "./ui-forms.js";
export { commands } from "./ui-hotkeys.js";
export { load, refresh, visit } from "./ui-navigation.js";
export { OFFLINE, errorOf, get } from "./ui-request.js";
export { applyFragment, morph } from "./ui-update.js";
