using GrainDb.Engine.Backups;

namespace GrainDb.Engine.Tests.Backups;

public sealed class BucketAddressTests
{
    [Theory]
    [InlineData("gs://bucket/shop")]
    [InlineData("s3:/bucket/shop")]
    [InlineData("azure:/container/shop")]
    [InlineData("azure://Container")]
    [InlineData("azure://two--hyphens")]
    [InlineData("azure://container-")]
    [InlineData("azure://container/shop?sig=hush")]
    [InlineData(" s3://bucket/shop")]
    [InlineData("https://key:hush@store.example/bucket")]
    public void A_wrong_address_is_refused_and_not_taken_for_a_directory(string text)
    {
        Assert.True(BucketAddress.IsOne(text));
        var refusal = Assert.Throws<FormatException>(() => BucketAddress.Parse(text, endpoint: null, region: null));
        Assert.DoesNotMatch("hush", refusal.Message);
    }

    [Theory]
    [InlineData("C:/backups")]
    [InlineData("/mnt/host:/backups")]
    [InlineData("s3")]
    public void A_path_is_no_address(string text) => Assert.False(BucketAddress.IsOne(text));

    [Fact]
    public void An_address_has_a_bucket_and_a_prefix() =>
        Assert.Equal(new("bucket", "shop/", null, null), BucketAddress.Parse("S3://bucket/shop", null, null));

    [Fact]
    public void An_address_in_Azure_ignores_the_endpoint_and_the_region_of_S3()
    {
        var address = BucketAddress.Parse("Azure://my-backups/Shop/eu/", "https://store.example", "us-east-1");

        Assert.Equal(new("my-backups", "Shop/eu/", null, null) { Kind = BucketKind.Azure }, address);
        Assert.Equal("azure://my-backups/Shop/eu", address.ToString());
    }

    [Fact]
    public void The_key_of_an_encryption_can_be_an_ARN()
    {
        const string Key = "arn:aws:kms:eu-central-1:111122223333:alias/backups";

        Assert.Equal(new("aws:kms", Key), BucketAddress.Parse("s3://bucket", null, null, $"aws:kms={Key}").Encryption);
    }
}
