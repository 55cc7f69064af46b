// Which characters a person cannot see, so that the console must show them as escapes. The verbs decide the same in
// ReadableJson.cs, and test/Console/cases/shared.json holds both to it.

/** A letter or mark of the scripts that use joiners: from Arabic to Sinhala, and three of Asia. */
const JOINING = String.raw`[[\u0600-\u0dff\u1000-\u109f\u1780-\u18af]&&[\p{L}\p{M}]]`;
const EMOJI = String.raw`[[\p{S}&&[\xa9-\uffff]]\u203c\u2049\u2139\u3030\u303d\u{1f000}-\u{1fbff}]`;
const IDEOGRAPH = String.raw`[\u3400-\u9fff\uf900-\ufaff\u{20000}-\u{3ffff}]`;
const TAG = String.raw`[\u{e0030}-\u{e007f}]`;

/** Invisible characters that shape the word or the emoji in which they stand. */
const SHAPING = [
    String.raw`(?<=${JOINING})[\u200c\u200d](?:(?=${JOINING})|(?<=\p{M}.))`,
    String.raw`(?<=${EMOJI}\ufe0f?)\u200d(?=${EMOJI})`,
    String.raw`(?<=${EMOJI})[\ufe0e\ufe0f]`,
    String.raw`(?<=[0-9#*])\ufe0f(?=\u20e3)`,
    String.raw`(?<=${IDEOGRAPH})[\ufe00-\ufe02\u{e0100}-\u{e01ef}]`,
    String.raw`(?<=\u{1f3f4}${TAG}{0,6})${TAG}`,
].join('|');

const INVISIBLE = new RegExp(String.raw`(?! |${SHAPING})[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]`, 'gv');

/** Replaces each invisible character, also a tab and a line break, by what `escape` makes of it. */
export const reveal = (text, escape) => text.replace(INVISIBLE, escape);

export const escapeAsJson = character =>
    character < ' '
        ? JSON.stringify(character).slice(1, -1)
        : character.replace(/./gs, unit => `\\u${unit.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`);
