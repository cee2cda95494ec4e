export function showSaved(_from: Element) {}
