export function showSearch(_from: Element, _roomId: string, _words?: string) {}
