export function showDetails(_from: Element, _roomId: string) {}
