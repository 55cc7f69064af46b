using System.Buffers;
using System.Collections.Frozen;
using System.Text;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Case and white space in UTF-8, as .NET 10 has them without cultures. Stored entries depend on these tables, so they
/// must never follow a newer Unicode. Like <see cref="JsonWalk"/>, it takes any bytes.
/// </summary>
internal static class Letters
{
    /// <summary>In hex, beyond ASCII: a capital and its small letter; for a run of them also number and step.</summary>
    private const string Small = """
        C0:E0:17:1 D8:F8:7:1 100:101:18:2 132:133:3:2 139:13A:8:2 14A:14B:17:2 178:FF 179:17A:3:2 181:253 182:183:2:2
        186:254 187:188 189:256:2:1 18B:18C 18E:1DD 18F:259 190:25B 191:192 193:260 194:263 196:269 197:268 198:199
        19C:26F 19D:272 19F:275 1A0:1A1:3:2 1A6:280 1A7:1A8 1A9:283 1AC:1AD 1AE:288 1AF:1B0 1B1:28A:2:1 1B3:1B4:2:2
        1B7:292 1B8:1B9 1BC:1BD 1C4:1C6 1C5:1C6 1C7:1C9 1C8:1C9 1CA:1CC 1CB:1CC:9:2 1DE:1DF:9:2 1F1:1F3 1F2:1F3:2:2
        1F6:195 1F7:1BF 1F8:1F9:14:2 220:19E 222:223:9:2 23A:2C65 23B:23C 23D:19A 23E:2C66 241:242 243:180 244:289
        245:28C 246:247:5:2 370:371:2:2 376:377 37F:3F3 386:3AC 388:3AD:3:1 38C:3CC 38E:3CD:2:1 391:3B1:11:1
        3A3:3C3:9:1 3CF:3D7 3D8:3D9:C:2 3F4:3B8 3F7:3F8 3F9:3F2 3FA:3FB 3FD:37B:3:1 400:450:10:1 410:430:20:1
        460:461:11:2 48A:48B:1B:2 4C0:4CF 4C1:4C2:7:2 4D0:4D1:30:2 531:561:26:1 10A0:2D00:26:1 10C7:2D27 10CD:2D2D
        13A0:AB70:50:1 13F0:13F8:6:1 1C89:1C8A 1C90:10D0:2B:1 1CBD:10FD:3:1 1E00:1E01:4B:2 1E9E:DF 1EA0:1EA1:30:2
        1F08:1F00:8:1 1F18:1F10:6:1 1F28:1F20:8:1 1F38:1F30:8:1 1F48:1F40:6:1 1F59:1F51:4:2 1F68:1F60:8:1
        1F88:1F80:8:1 1F98:1F90:8:1 1FA8:1FA0:8:1 1FB8:1FB0:2:1 1FBA:1F70:2:1 1FBC:1FB3 1FC8:1F72:4:1 1FCC:1FC3
        1FD8:1FD0:2:1 1FDA:1F76:2:1 1FE8:1FE0:2:1 1FEA:1F7A:2:1 1FEC:1FE5 1FF8:1F78:2:1 1FFA:1F7C:2:1 1FFC:1FF3
        2126:3C9 212A:6B 212B:E5 2132:214E 2160:2170:10:1 2183:2184 24B6:24D0:1A:1 2C00:2C30:30:1 2C60:2C61 2C62:26B
        2C63:1D7D 2C64:27D 2C67:2C68:3:2 2C6D:251 2C6E:271 2C6F:250 2C70:252 2C72:2C73 2C75:2C76 2C7E:23F:2:1
        2C80:2C81:32:2 2CEB:2CEC:2:2 2CF2:2CF3 A640:A641:17:2 A680:A681:E:2 A722:A723:7:2 A732:A733:1F:2 A779:A77A:2:2
        A77D:1D79 A77E:A77F:5:2 A78B:A78C A78D:265 A790:A791:2:2 A796:A797:A:2 A7AA:266 A7AB:25C A7AC:261 A7AD:26C
        A7AE:26A A7B0:29E A7B1:287 A7B2:29D A7B3:AB53 A7B4:A7B5:8:2 A7C4:A794 A7C5:282 A7C6:1D8E A7C7:A7C8:2:2
        A7CB:264 A7CC:A7CD A7D0:A7D1 A7D6:A7D7:3:2 A7DC:19B A7F5:A7F6 FF21:FF41:1A:1 10400:10428:28:1 104B0:104D8:24:1
        10570:10597:B:1 1057C:105A3:F:1 1058C:105B3:7:1 10594:105BB:2:1 10C80:10CC0:33:1 10D50:10D70:16:1
        118A0:118C0:20:1 16E40:16E60:20:1 1E900:1E922:22:1
        """;

    /// <summary>Where <c>OrdinalIgnoreCase</c> joins other letters than <c>ToLowerInvariant</c> does.</summary>
    private const string FoldedOtherwise = """
        B5:3BC 345:3B9 3C2:3C3 3D0:3B2 3D1:3B8 3D5:3C6 3D6:3C0 3F0:3BA 3F1:3C1 3F4:3F4 3F5:3B5 1C80:432 1C81:434
        1C82:43E 1C83:441 1C84:442 1C85:442 1C86:44A 1C87:463 1C88:A64B 1E9B:1E61 1E9E:1E9E 1FBE:3B9 2126:2126
        212A:212A 212B:212B
        """;

    private const int MaxRuneBytes = 4;

    private static readonly FrozenDictionary<int, int> Lowered = Read(Small),
        Folded = Read($"{Small} {FoldedOtherwise}");

    /// <summary>The same bytes for all texts that differ only in case.</summary>
    public static byte[] Fold(ReadOnlySpan<byte> text)
    {
        var folded = new byte[text.Length * 3 / 2];
        return folded[..Lower(text, folds: true, folded)];
    }

    /// <summary>Writes as many bytes of the text in small letters as fit, and returns their number.</summary>
    public static int Lower(ReadOnlySpan<byte> text, bool folds, Span<byte> lower)
    {
        Span<byte> letter = stackalloc byte[MaxRuneBytes];
        var length = 0;
        while (true)
        {
            _ = Ascii.ToLower(text, lower[length..], out var plain);
            text = text[plain..];
            length += plain;
            if (text.IsEmpty || length == lower.Length)
                return length;
            _ = Rune.DecodeFromUtf8(text, out var rune, out var read);
            text = text[read..];
            if ((folds ? Folded : Lowered).TryGetValue(rune.Value, out var small))
                rune = new(small);
            var written = Math.Min(rune.EncodeToUtf8(letter), lower.Length - length);
            letter[..written].CopyTo(lower[length..]);
            length += written;
        }
    }

    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> text)
    {
        while (Rune.DecodeFromUtf8(text, out var first, out var length) == OperationStatus.Done && IsSpace(first))
            text = text[length..];
        while (Rune.DecodeLastFromUtf8(text, out var last, out var length) == OperationStatus.Done && IsSpace(last))
            text = text[..^length];
        return text;
    }

    private static bool IsSpace(Rune rune) =>
        rune.Value is (>= 0x9 and <= 0xD) or 0x20 or 0x85 or 0xA0 or 0x1680 or (>= 0x2000 and <= 0x200A)
        || rune.Value is 0x2028 or 0x2029 or 0x202F or 0x205F or 0x3000;

    private static FrozenDictionary<int, int> Read(string table)
    {
        var letters = new Dictionary<int, int>();
        foreach (var run in table.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries))
        {
            var numbers = Array.ConvertAll(run.Split(':'), hex => Convert.ToInt32(hex, 16));
            var (count, step) = numbers.Length > 2 ? (numbers[2], numbers[3]) : (1, 1);
            for (var offset = 0; offset < count * step; offset += step)
                letters[numbers[0] + offset] = numbers[1] + offset;
        }

        return letters.ToFrozenDictionary();
    }
}
