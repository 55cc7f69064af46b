using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Identity;

namespace GrainDb.Tracker;

public sealed record UserForm([Required, EmailAddress] string Email, [Required, Length(8, 200)] string Password);

/// <summary>What an answer shows of a user. The stored record has secrets.</summary>
public sealed record Profile(string Name, string Email);

internal static class Users
{
    private static readonly PasswordHasher<string> Hasher = new();

    /// <summary>If another user has the address, the write throws, and <see cref="DatabaseErrors"/> answers.</summary>
    public static async Task<IResult> SignUpAsync(Store store, string name, UserForm form)
    {
        var user = new User(name, form.Email, Hasher.HashPassword(name, form.Password));
        return await store.Users.TryAddAsync(Keys.User(name), user) is null
            ? Results.Problem("Another user has this name.", statusCode: 409)
            : Results.Ok(new Profile(user.Name, user.Email));
    }

    public static async Task<IResult> LogInAsync(Store store, UserForm form)
    {
        var found = await store.Users.GetByUniqueAsync("email", [form.Email.ToLowerInvariant()]);
        return found?.Value is { } user && HasPassword(user, form.Password)
            ? Results.Ok(new Profile(user.Name, user.Email))
            : Results.Unauthorized();
    }

    public static async Task<IResult> DeleteAsync(Store store, string name) =>
        await store.Users.DeleteIfExistsAsync(Keys.User(name)) ? Results.NoContent() : Results.NotFound();

    private static bool HasPassword(User user, string password) =>
        Hasher.VerifyHashedPassword(user.Name, user.PasswordHash, password) != PasswordVerificationResult.Failed;
}
