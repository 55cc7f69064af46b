using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Identity;

namespace GrainDb.Tracker;

public sealed record UserForm(
    [Required, EmailAddress, MaxLength(254)] string Email,
    [Required, Length(8, 200)] string Password
);

/// <summary>It has no rules for a good password, because stricter ones would lock earlier users out.</summary>
public sealed record LoginForm([Required, MaxLength(254)] string Email, [Required, MaxLength(200)] string Password);

/// <summary>What an answer shows of a user. The stored record has secrets.</summary>
public sealed record Profile(string Name, string Email);

internal static class Users
{
    /// <summary>
    /// A name becomes a key, and keys are compared exactly. Without this rule, "Ada" could pose as "ada". If another
    /// user has the address, the write throws, and <see cref="DatabaseErrors"/> answers.
    /// </summary>
    public static async Task<IResult> SignUpAsync(
        Store store,
        [RegularExpression("[a-z0-9-]{1,40}")] string name,
        UserForm form
    )
    {
        var user = new User(name, form.Email, Passwords.Hash(form.Password));
        return await store.Users.TryAddAsync(Keys.User(name), user) is null
            ? Results.Problem("This name is taken.", statusCode: 409)
            : Results.Ok(new Profile(user.Name, user.Email));
    }

    public static async Task<IResult> LogInAsync(Store store, LoginForm form)
    {
        var found = await store.Users.GetByUniqueAsync("email", [form.Email.ToLowerInvariant()]);
        var verified = Passwords.Verify(found?.Value.PasswordHash, form.Password);
        if (found is null || verified == PasswordVerificationResult.Failed)
            return Results.Unauthorized();

        if (verified == PasswordVerificationResult.SuccessRehashNeeded)
        {
            // The version keeps this write from undoing a change of the password since the read.
            var rehashed = found.Value with { PasswordHash = Passwords.Hash(form.Password) };
            await store.Users.TryUpdateAsync(found.Key, rehashed, found.Version);
        }

        return Results.Ok(new Profile(found.Value.Name, found.Value.Email));
    }
}
