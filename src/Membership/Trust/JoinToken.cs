using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using GrainDb.Interfaces.Access;

namespace GrainDb.Membership.Trust;

/// <summary>
/// The secret that lets a node join: <c>gdbjoin_</c>, an id, the fingerprint of the cluster's authority, and 256 random
/// bits. With the fingerprint a newcomer checks the cluster before it sends the token.
/// </summary>
internal sealed partial class JoinToken
{
    private JoinToken(string text, string id, string fingerprint) => (Text, Id, Fingerprint) = (text, id, fingerprint);

    public string Text { get; }

    public string Id { get; }

    public string Fingerprint { get; }

    public static JoinToken Create(string fingerprint) =>
        Parse(
            $"gdbjoin_{RandomNumberGenerator.GetHexString(12, lowercase: true)}_{fingerprint}_"
                + $"{RandomNumberGenerator.GetHexString(64, lowercase: true)}"
        )!;

    /// <summary>Null if the text is no token. White space around it does not count.</summary>
    public static JoinToken? Parse(string text) =>
        Form.Match(text.Trim()) is { Success: true } match
            ? new JoinToken(match.Value, match.Groups["id"].Value, match.Groups["fingerprint"].Value)
            : null;

    /// <summary>What the cluster keeps of this token.</summary>
    public StoredToken ToStored(string name, DateTimeOffset now, TimeSpan lifetime) =>
        new(new JoinTokenInfo(Id, name, now, now + lifetime), Hash);

    public bool Matches(StoredToken stored) => CryptographicOperations.FixedTimeEquals(Hash, stored.Hash);

    private byte[] Hash => SHA256.HashData(Encoding.ASCII.GetBytes(Text));

    [GeneratedRegex(
        "^gdbjoin_(?<id>[0-9a-f]{12})_(?<fingerprint>[0-9a-f]{64})_[0-9a-f]{64}$",
        RegexOptions.ExplicitCapture,
        Timeout.Infinite
    )]
    private static partial Regex Form { get; }
}

/// <summary>A join token without its secret.</summary>
internal sealed record StoredToken(JoinTokenInfo Info, byte[] Hash);
