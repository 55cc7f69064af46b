using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Interfaces.Leases;

/// <summary>
/// Ids of leases: 32 hex digits. The first six are the time to live in milliseconds, so that a renewal needs no read.
/// The other 104 bits are random. Like that of a saga, the id of a lease in a further region begins with that region
/// and a colon. A lease that was granted for a key can have another name there, such as <c>us.region</c>.
/// </summary>
public static class LeaseId
{
    /// <summary>The hex digits of an id.</summary>
    public const int Digits = 32;

    /// <summary>How many of them are the time to live.</summary>
    public const int TimeDigits = 6;

    private static readonly SearchValues<char> Hex = SearchValues.Create("0123456789abcdef");

    /// <summary>Makes an id.</summary>
    /// <param name="region">The region that it names; null for none.</param>
    /// <param name="timeToLive">Within the bounds of <see cref="LeaseLimits"/>. It is rounded up.</param>
    /// <param name="secret">Random bits that nobody can guess.</param>
    internal static string New(string? region, TimeSpan timeToLive, UInt128 secret) =>
        SagaId.In(
            region,
            ((int)Math.Ceiling(timeToLive.TotalMilliseconds)).ToString("x6", CultureInfo.InvariantCulture)
                + secret.ToString("x32", CultureInfo.InvariantCulture)[^(Digits - TimeDigits)..]
        );

    /// <summary>Whether a text has the form of an id.</summary>
    public static bool IsValid([NotNullWhen(true)] string? id) =>
        SagaId.IsValid(id)
        && id.Length - (RegionOf(id)?.Length + 1 ?? 0) == Digits
        && !id.AsSpan(id.Length - Digits).ContainsAnyExcept(Hex);

    /// <summary>Returns why a text is no id; null if it is one.</summary>
    public static Failure? Check(string? id) =>
        IsValid(id)
            ? null
            : Failure.NotApplied(
                Errors.ErrorCode.InvalidRequest,
                $"the lease is no id that a grant returned: {Digits} hex digits, perhaps after a region and a colon"
            );

    /// <summary>Returns what an id has before its colon, usually a region; null if it has no colon.</summary>
    public static string? RegionOf(string id) => SagaId.RegionOf(id);

    /// <summary>Returns the time to live of a valid id.</summary>
    public static TimeSpan TimeToLiveOf(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        var digits = id.AsSpan(id.Length - Digits, TimeDigits);
        return TimeSpan.FromMilliseconds(
            int.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
        );
    }
}
