namespace GrainDb.Engine.Jobs.Damage;

/// <summary>Deliberate errors of giving up. See <c>DeliberateError</c>.</summary>
internal static class DamageFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
    // Keys are given up without the row that tells backups and change feeds.
    GiveUpUnnoted = new();
}
