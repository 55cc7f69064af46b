using System.Security.Cryptography;
using Microsoft.AspNetCore.Identity;

namespace GrainDb.Tracker;

/// <summary>Salted and slow hashes, by ASP.NET's hasher. That takes a user too, but does not look at it.</summary>
internal static class Passwords
{
    private static readonly PasswordHasher<string> Hasher = new();
    private static readonly string HashOfNobody = Hash(RandomNumberGenerator.GetHexString(32));

    public static string Hash(string password) => Hasher.HashPassword(user: "", password);

    /// <summary>It takes as long without a hash, so that a login's time does not tell who has an account.</summary>
    public static PasswordVerificationResult Verify(string? hash, string password) =>
        Hasher.VerifyHashedPassword(user: "", hash ?? HashOfNobody, password);
}
